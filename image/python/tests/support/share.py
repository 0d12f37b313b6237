"""Fixtures that put the share and the container's settings into a temporary folder."""

import os
import subprocess

import pytest
from nbformat.sign import NotebookNotary
from support.permissions import write_permissions_enforced

from regent_signatures import FolderSignatureStore

# The constants that name a path in /shared/.jupyter. A module that imports one has a copy of its own.
STATE_PATHS = {
    "contents.staging.STAGING": "staging",
    "contents.uploads.STAGING": "staging",
    "outputs.ledger.PATH": "outputs/ledger.json",
    "outputs.store.FOLDER": "outputs",
    "versions.checkpoints.FOLDER": "versions",
    "versions.checkpoints.INDEX": "versions/index.jsonl",
    "versions.store.FOLDER": "versions",
    "versions.store.INDEX": "versions/index.jsonl",
    "versions.upkeep.FOLDER": "versions",
}


@pytest.fixture
def volume(tmp_path):
    """Stands for the mount of the share."""
    (folder := tmp_path / "volume").mkdir()
    return folder


@pytest.fixture
def notebooks(volume, tmp_path, monkeypatch):
    """Jupyter's root folder, which is also the working directory. As in a container, Regent reaches its own files through a link."""
    (shared := tmp_path / "shared").symlink_to(volume)
    redirect_state(monkeypatch, shared, tmp_path / "settings")
    (root := volume / "notebooks").mkdir()
    monkeypatch.chdir(root)
    # Jupyter keeps a read-only folder's checkpoints at a fixed temporary path, which another account's run may own.
    (temporary := tmp_path / "temporary").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(temporary))
    with write_permissions_enforced():
        yield root


def redirect_state(monkeypatch, shared, settings):
    for name, path in STATE_PATHS.items():
        monkeypatch.setattr(f"regent_jupyter.{name}", str(shared / ".jupyter" / path))
    monkeypatch.setattr("regent_jupyter.jobs.files.FOLDER", shared / ".jupyter/jobs")
    settings.mkdir()
    monkeypatch.setattr("regent_jupyter.container.settings.FOLDER", settings)
    monkeypatch.setattr("regent_jupyter.contents.staging._recorded_folders", set())
    # A request returns only when its work is done, however slow the machine is.
    monkeypatch.setattr("regent_jupyter.versions.deletions.WAIT_S", 600)


def other_file_system(path):
    return next(folder for folder in ("/dev/shm", "/var/tmp") if os.stat(folder).st_dev != os.stat(path).st_dev)


def new_notary(root):
    """Keeps its signatures beside Jupyter's root folder. Jupyter's default would write to the home folder."""
    return NotebookNotary(secret=b"secret", store_factory=lambda: FolderSignatureStore(f"{root}/../.jupyter/signatures"))


def sh(script):
    """Acts as another program in the working directory, and returns the output."""
    return subprocess.run(script, shell=True, check=True, capture_output=True).stdout
