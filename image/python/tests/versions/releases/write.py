"""Writes $OUTPUT.tar.gz and $OUTPUT.json with the Regent of the checkout that it runs in. See README.md."""

import json
import os
import tarfile
import time
from pathlib import Path

from support.released_history import restore_all
from support.share import sh
from support.versions import STORE, Manager

from regent_jupyter.container.author import author

PATHS = ["报告 1.txt", "work.ipynb", "deleted.txt", "project/data.csv", "outside/removed.txt", "overwritten.txt", "pending.txt"]


async def test_write(manager: Manager, volume: Path) -> None:
    author.set("alice")
    await manager.write("draft.txt", b"first", b"second")
    await manager.create_checkpoint("draft.txt")
    await manager.write_notebook("work.ipynb", "first", "second")
    author.set("bob")
    await manager.write("draft.txt", b"third", b"fourth")
    await manager.rename("draft.txt", "报告 1.txt")

    sh("mkdir -p outside project/empty project/bin; echo true > project/bin/run; chmod 750 project/bin/run")
    sh("echo hidden > project/.hidden; ln -s data.csv project/link")
    for path in ("deleted.txt", "project/data.csv", "outside/removed.txt", "overwritten.txt"):
        await manager.write(path, f"old {path}".encode(), f"new {path}".encode())
    await manager.delete("deleted.txt")
    await manager.delete("project")
    sh("rm -r outside; echo shell > overwritten.txt")
    manager.maintain()

    # Jupyter can stop before it has added its latest saves to the index.
    sh("echo shell > pending.txt")
    await manager.write("pending.txt", b"first", b"second")
    assert os.listdir(f"{STORE}/incoming")

    output = os.environ["OUTPUT"]
    with tarfile.open(f"{output}.tar.gz", "w:gz") as archive:
        for folder in ("notebooks", ".jupyter/versions"):
            archive.add(volume / folder, folder)
    expected = {"time": time.time(), "paths": PATHS, "versions": await restore_all(Manager(), PATHS)}
    Path(f"{output}.json").write_text(json.dumps(expected, indent=2) + "\n")
