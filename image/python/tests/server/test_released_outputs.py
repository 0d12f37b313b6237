"""Kept outputs that earlier releases wrote. See releases/README.md."""

import json
import tarfile
from pathlib import Path
from unittest.mock import ANY

import pytest
from jupyter_server.serverapp import ServerApp
from support.released_outputs import Api, open_all, start_outputs

FOLDER = Path(__file__).with_name("releases")


@pytest.mark.parametrize("release", ["0.5.0", "0.6.0", "0.7.0", "0.8.0"])
async def test_every_notebook_opens_with_the_outputs_and_runs_that_the_release_showed(
    api: Api, jp_serverapp: ServerApp, volume: Path, release: str
) -> None:
    expected = json.loads((FOLDER / f"{release}.json").read_text())
    for notebook in expected.values():
        # 0.5.0 recorded no reason for a lost kernel, and `isStale` is new in 0.9.0.
        notebook["runs"] = [{"lostReason": None, "isStale": ANY} | run for run in notebook["runs"]]
    with tarfile.open(FOLDER / f"{release}.tar.gz") as archive:
        archive.extractall(volume, filter="tar")
    start_outputs(jp_serverapp)
    assert await open_all(api) == expected
