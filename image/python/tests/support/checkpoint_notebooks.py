"""Notebooks as text, and the checkpoints that releases wrote. See checkpoint/releases/README.md."""

import json
import tarfile
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parents[1] / "checkpoint"
RELEASES = sorted(path.name.removesuffix(".tar.gz") for path in FOLDER.glob("releases/*.tar.gz"))


class Notebook(NamedTuple):
    cells: list[str]
    probes: list[str]
    lost: set[str]


def read_notebook(name):
    lines = (FOLDER / name).read_text().splitlines()
    return Notebook(
        cells="\n".join(line for line in lines if not line.startswith(("? ", "! "))).split("\n\n"),
        probes=[line[2:] for line in lines if line.startswith("? ")],
        lost={name for line in lines if line.startswith("! ") for name in line.split()[1:]},
    )


def install_release(node, release):
    """Puts the release's checkpoint on the share. Returns what each probe gave in the kernel that wrote it."""
    with tarfile.open(FOLDER / f"releases/{release}.tar.gz") as archive:
        archive.extractall(node.folder, filter="data")
    return json.loads((FOLDER / f"releases/{release}.json").read_text())
