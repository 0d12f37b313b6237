"""The contents manager with history, on the share of `support.share`. Paths are relative to the working directory, which is its root."""

import base64
import os
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from unittest.mock import patch

import pytest
from support.share import new_notary, sh
from tornado.web import HTTPError

from regent_jupyter.container import settings
from regent_jupyter.contents.trees import remove_tree
from regent_jupyter.versions import store
from regent_jupyter.versions.manager import VersionedContentsManager

MIB = 1 << 20
STORE = "../.jupyter/versions"


class Manager(VersionedContentsManager):
    """A second instance stands for the Jupyter that serves after a failover."""

    def __init__(self, **options):
        super().__init__(root_dir=os.getcwd(), notary=new_notary(os.getcwd()), **options)

    async def write(self, path, *contents, **more):
        for content in contents:
            await self.save({"type": "file", "format": "base64", "content": base64.b64encode(content).decode(), **more}, path)

    async def write_notebook(self, path, *titles):
        for title in titles:
            content = {"cells": [], "metadata": {"title": title}, "nbformat": 4, "nbformat_minor": 5}
            await self.save({"type": "notebook", "content": content}, path)

    async def upload(self, path, mib, **more):
        for chunk in (*range(1, mib), -1):
            await self.write(path, bytes(MIB), chunk=chunk, **more)
            self.maintain()

    async def contents(self, path):
        return [self.history.read(version) for version in await self.list_versions(path)]

    async def restore(self, path, position=-1, to=None):
        await self.restore_version(path, str((await self.list_versions(path))[position].id), to or path)

    async def revert(self, path, checkpoint="checkpoint"):
        """Restores a checkpoint, and returns what the file then contains."""
        await self.restore_checkpoint(checkpoint, path)
        return Path(path).read_bytes()

    def maintain(self, days_later=0.001):
        """Does one round of the work of the upkeep thread."""
        self.history.deleted.settle().result()
        with patch("time.time", return_value=time.time() + days_later * 86400):
            self.history.store.measure_trash()
            self.history.store.expire()
            self.history.store.repair()
            self.history.store.age_last_saves()


@pytest.fixture
def manager(notebooks):
    set_limit(1024)
    return Manager()


def empty_share():
    for path in (*os.listdir(), "../.jupyter"):
        with suppress(FileNotFoundError):
            remove_tree(path)


def set_limit(mib):
    (settings.FOLDER / "versions-size").write_text(str(mib))


def stored_mib():
    """Counts a file with several links once, and no folder, whose size depends on the file system."""
    files = [path.lstat() for path in Path(store.FOLDER).rglob("*") if not path.is_dir()]
    return sum({status.st_ino: status.st_blocks * 512 for status in files}.values()) / MIB


@contextmanager
def refused(status):
    with pytest.raises(HTTPError) as raised:
        yield
    assert raised.value.status_code == status, raised.value


async def check_restore_leaves_copy(manager, path, script, copy, first_limit_mib=2):
    """Creates a checkpoint, changes the file with `script`, and restores the checkpoint twice. One copy must have the changed content."""
    set_limit(first_limit_mib)
    sh(f"mkdir d; printf first > {path}")
    await manager.create_checkpoint(path)
    set_limit(2)
    replaced = sh(f"{script}; cat {path}")
    for _ in range(2):
        assert await manager.revert(path) == b"first"
    assert Path(copy).read_bytes() == replaced
    assert sh("find . -name '*-before-restore*' -size +0").split() == [f"./{copy}".encode()]
