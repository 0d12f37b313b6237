"""
The share and Jupyter's root as bind mounts of one file system, as with `storage` and `notebook-dir` on one disk. They have the same st_dev,
but no rename or hard link crosses between them. versions-store.test.ts runs this in a mount namespace.
"""

import json
import os
import subprocess
from pathlib import Path

import pytest
from regent_jupyter.outputs.notebook_file import ChangedError, NotebookFile
from support.share import sh
from support.versions import MIB, Manager, check_restore_leaves_copy, set_limit


@pytest.fixture
def bind():
    """Creates a folder that is a mount of its own."""
    mounts = []

    def mount(folder):
        folder.mkdir(parents=True)
        subprocess.run(["mount", "--bind", folder, folder], check=True)
        mounts.append(folder)
        return folder

    yield mount
    for folder in reversed(mounts):
        subprocess.run(["umount", "--lazy", folder], check=True)


@pytest.fixture
def manager(notebooks, bind, tmp_path, monkeypatch):
    monkeypatch.chdir(bind(tmp_path / "notebook-dir"))
    assert os.stat(".").st_dev == notebooks.stat().st_dev
    set_limit(1024)
    return Manager()


async def test_a_notebook_is_created_and_overwritten(manager):
    await manager.write_notebook("a.ipynb", "first", "second")
    assert json.loads(Path("a.ipynb").read_text())["metadata"] == {"title": "second"}
    assert json.loads((await manager.contents("a.ipynb"))[0])["metadata"] == {"title": "first"}
    assert os.listdir() == ["a.ipynb"]


async def test_an_upload_and_copies_appear_whole(manager):
    sh("mkdir d; printf old > d/a")
    await manager.upload("d/a", 2)
    await manager.copy("d/a", "b")
    await manager._copy_dir("d", "", "e", "e")
    assert sh("find . -type f | sort").split() == [b"./b", b"./d/a", b"./e/a"]
    assert sh("cat b d/a e/a") == bytes(6 * MIB)


async def test_a_deleted_folder_returns(manager):
    sh("mkdir d; echo x > d/a")
    await manager.delete("d")
    assert os.listdir() == []
    await manager.restore("d")
    assert sh("ls -A; cat d/a") == b"d\nx\n"


async def test_a_file_in_a_mount_below_the_root_is_deleted_and_returns(manager, bind):
    (bind(Path.cwd() / "inner") / "a").write_text("x")
    await manager.delete("inner/a")
    assert sh("find . -mindepth 1") == b"./inner\n"
    await manager.restore("inner/a")
    assert sh("cat inner/a") == b"x"


async def test_a_restore_leaves_a_copy_of_what_the_history_cannot_hold(manager):
    await check_restore_leaves_copy(manager, "d/a", "head -c 2M /dev/zero > d/a", "d/a-before-restore")


async def test_a_merge_of_kept_outputs_yields_to_a_program_that_writes_the_replaced_file(manager, monkeypatch):
    def write_late(_):
        writer.write(b"late")

    await manager.write_notebook("a.ipynb", "first")
    NotebookFile(path := os.path.abspath("a.ipynb")).replace(merged := Path(path).read_bytes() + b"\n", None)
    monkeypatch.setattr("regent_jupyter.contents.atomic.sync_path", write_late)
    with open(path, "ab", buffering=0) as writer, pytest.raises(ChangedError):
        NotebookFile(path).replace(b"{}", None)
    assert sh("ls -A; cat a.ipynb") == b"a.ipynb\n" + merged + b"late"


async def test_a_file_on_the_share_is_still_kept_as_a_hard_link(manager, notebooks):
    sh(f"printf host > a; ln -s {notebooks} share")
    await manager.write("a", b"1")
    await manager.write("share/b", b"1")
    with open("share/b", "rb") as replaced:
        await manager.write("share/b", b"2")
        kept = [os.stat(entry).st_ino for _, entry in manager.history.store.incoming.entries()]
        assert os.fstat(replaced.fileno()).st_ino in kept


async def test_a_folder_moves_from_the_share_and_back(manager, notebooks):
    sh(f"ln -s {notebooks} share; mkdir share/d; printf x > share/d/a")
    await manager.rename("share/d", "d")
    assert sh("find . share/ -type f") == b"./d/a\n"
    await manager.rename("d", "share/e")
    assert sh("find . share/ -type f; cat share/e/a") == b"share/e/a\nx"
