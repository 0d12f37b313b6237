"""Histories that earlier releases wrote. See releases/README.md."""

import json
import os
import tarfile
import time
from pathlib import Path

import pytest
from support.released_history import restore_all
from support.versions import Manager, set_limit

FOLDER = Path(__file__).with_name("releases")


@pytest.mark.parametrize("release", ["0.5.0", "0.6.0", "0.7.0", "0.8.0"])
@pytest.mark.parametrize("runs_upkeep", [False, True])
async def test_every_version_and_deletion_is_restored_as_by_the_release_that_wrote_it(
    notebooks: Path, monkeypatch: pytest.MonkeyPatch, release: str, runs_upkeep: bool
) -> None:
    expected = json.loads((FOLDER / f"{release}.json").read_text())
    # Versions expire, so the clock continues from the time at which they were written.
    started = time.monotonic()
    monkeypatch.setattr(time, "time", lambda: expected["time"] + time.monotonic() - started)
    with tarfile.open(FOLDER / f"{release}.tar.gz") as archive:
        archive.extractall(notebooks.parent, filter="tar")
    # Root wrote the fixture. As on a share, the recorded owner must be the account that restores.
    index = notebooks.parent / ".jupyter/versions/index.jsonl"
    index.write_bytes(index.read_bytes().replace(b':0:0::"', f':{os.geteuid()}:{os.getegid()}::"'.encode()))
    set_limit(1024)
    manager = Manager()
    if runs_upkeep:
        manager.maintain()
    # The mode of a folder that `rm` removed was never stored. 0.5.0 used the default, which could expose private files.
    next(each for each in expected["versions"] if each["path"] == "outside")["mode"] = "drwx------"
    assert await restore_all(manager, expected["paths"]) == expected["versions"]
