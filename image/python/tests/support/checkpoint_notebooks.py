"""Notebooks as text, and the checkpoints that releases wrote. See checkpoint/releases/README.md."""

import json
import re
import tarfile
from pathlib import Path
from typing import NamedTuple

from support.checkpoint_kernel import LOAD, TIMEOUT_S, listed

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


def outputs_of(kernel, cell):
    """Everything that the cell shows, without addresses, times and the names of temporary files."""
    shown = {}

    def collect(message):
        content = message["content"]
        text = content.get("text") or content.get("data", {}).get("text/plain") or content.get("evalue") or ""
        shown[key] = shown.get(key := content.get("name", message["msg_type"]), "") + text

    kernel.client.execute_interactive(cell, timeout=TIMEOUT_S, output_hook=collect, stop_on_error=False)
    return {key: re.sub(r"0x\w+|(CPU times|Wall time).*|/\S+/ipykernel_\S+", "", text) for key, text in shown.items()}


def compare_with_undisturbed_kernel(node, other_launcher, notebook):
    undisturbed, kernel = node.kernel(*notebook.cells, kernel_id="undisturbed"), node.kernel(LOAD, *notebook.cells)
    kernel.wait_for_background_save()
    launcher, node.launcher = node.launcher, other_launcher
    report = kernel.fail_over()
    assert listed(report) == notebook.lost, report
    # Restored values can be saved again.
    kernel.wait_for_background_save()
    node.launcher = launcher
    report = kernel.fail_over()
    assert not listed(report), report
    names = "set(get_ipython().run_line_magic('who_ls', ''))"
    assert kernel.value(names) ^ undisturbed.value(names) == notebook.lost
    for probe in notebook.probes:
        restored, expected = kernel.probe(probe), undisturbed.probe(probe)
        assert restored == expected, f"{probe}\nrestored: {restored}\nexpected: {expected}"


def install_release(node, release):
    """Puts the release's checkpoint on the share. Returns what each probe gave in the kernel that wrote it."""
    with tarfile.open(FOLDER / f"releases/{release}.tar.gz") as archive:
        archive.extractall(node.folder, filter="data")
    return json.loads((FOLDER / f"releases/{release}.json").read_text())
