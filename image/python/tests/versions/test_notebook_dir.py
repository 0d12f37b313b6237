"""Jupyter's root on another file system than the history, as with `notebook-dir`."""

import errno
import os
import tempfile
from pathlib import Path

import pytest
from support.share import sh
from support.versions import MIB, STORE, Manager, set_limit

from regent_jupyter.contents import atomic
from regent_jupyter.contents.manager import remove_tree
from regent_jupyter.server.readiness import can_save
from regent_jupyter.versions import store, tree_copy

LISTING = "find . -printf '%p %y %m %l %T@\\n' | sort"


@pytest.fixture
def manager(notebooks, monkeypatch):
    other = next(folder for folder in ("/dev/shm", "/var/tmp") if os.stat(folder).st_dev != notebooks.stat().st_dev)
    root = Path(tempfile.mkdtemp(dir=other), "notebooks")
    root.mkdir()
    (notebooks.parent / ".jupyter").mkdir()
    (root.parent / ".jupyter").symlink_to(notebooks.parent / ".jupyter")
    monkeypatch.chdir(root)
    set_limit(1024)
    yield Manager()
    remove_tree(str(root.parent))


async def test_every_replaced_content_is_kept_once_and_a_repeated_save_copies_no_file(manager):
    sh("printf host > a")
    await manager.write("a", b"1", b"2", b"3")
    assert len(os.listdir(f"{STORE}/incoming")) == 1
    # The same size and time as the last save.
    sh("touch -r a ../time; printf x > a; touch -r ../time a")
    await manager.write("a", b"4")
    assert await Manager().contents("a") == [b"host", b"1", b"2", b"3", b"x"]
    assert os.listdir() == ["a"]


async def test_a_save_after_a_purge_keeps_what_it_replaces(manager):
    await manager.write("a", b"1", b"2", b"3")
    await manager.purge_history("a")
    await manager.write("a", b"4")
    assert await manager.contents("a") == [b"3"]


async def test_a_save_is_a_rename_and_an_upload_appears_whole(manager):
    await manager.write("a", b"old")
    with open("a", "rb") as reader:
        await manager.write("a", bytes(MIB), chunk=1)
        assert sh("ls -A; cat a") == b"a\nold"
        await manager.write("a", b"end", chunk=-1)
        assert reader.read() == b"old"
    assert Path("a").read_bytes() == bytes(MIB) + b"end"
    assert await manager.contents("a") == [b"old"]


async def test_a_file_in_a_read_only_folder_is_saved_in_place(manager):
    sh("mkdir d; printf host > d/a; chmod 555 d")
    await manager.write("d/a", b"1", b"2")
    assert (sh("cat d/a"), await manager.contents("d/a")) == (b"2", [b"host", b"1"])


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can create a file of another user")
async def test_a_save_leaves_a_colleagues_file_its_owner(manager):
    sh("printf host > a; chown 41234 a; chmod 666 a")
    await manager.write("a", b"1", b"2")
    assert (sh("stat -c %u a; cat a; ls -A"), await manager.contents("a")) == (b"41234\n2a\n", [b"host", b"1"])


def test_the_staged_content_of_a_private_file_is_private(manager):
    sh("touch a; chmod 600 a")
    with atomic.replacement_file(os.path.abspath("a")) as file:
        assert os.stat(file.name).st_mode & 0o777 == 0o600


async def test_a_deleted_file_or_folder_returns_with_its_modes_links_and_times(manager):
    sh("mkdir -p d/empty d/fixed ../out; echo x > d/fixed/.x; chmod 555 d/fixed; touch ../out/y; ln -s ../../out d/link; mkfifo d/pipe")
    sh("touch -d 2020-01-01 d/empty; printf mine > f; chmod 640 f; ln -s f l")
    await manager.write("d/a", b"1", b"2")
    before = sh(f"{LISTING} | grep -v '^. \\|pipe'")
    for path in ("d", "l", "f"):
        await manager.delete(path)
    assert (os.listdir(), os.listdir("../out")) == ([], ["y"])
    successor = Manager()
    for path in ("d", "l", "f"):
        await successor.restore(path)
    assert sh(f"{LISTING} | grep -v '^. \\|pipe'") == before
    assert Path("d/pipe").is_fifo()
    assert await successor.contents("d/a") == [b"1"]
    assert os.listdir(f"{STORE}/trash") == []


async def test_a_deleted_folder_loses_only_its_largest_files_to_the_limit(manager):
    set_limit(2)
    sh("mkdir d; echo x > d/small; head -c 2M /dev/zero > d/large; for n in 600 700; do head -c ${n}K /dev/zero > d/$n; done")
    await manager.delete("d")
    assert (await manager.list_versions("d"))[-1].omitted == 2
    await manager.restore("d")
    assert sorted(os.listdir("d")) == ["600", "small"]


async def test_nothing_is_deleted_if_the_copy_fails(manager, monkeypatch):
    def fail(*_):
        raise OSError(errno.EMFILE, "Too many open files")

    sh("mkdir d; echo x > d/a")
    monkeypatch.setattr(tree_copy.shutil, "copyfileobj", fail)
    with pytest.raises(OSError, match="Too many"):
        await manager.delete("d")
    assert sh("cat d/a") == b"x\n"
    assert await manager.list_versions("d") == []
    assert os.listdir(f"{store.FOLDER}/trash") == []


async def test_the_next_server_removes_what_a_killed_save_left_and_nothing_else(manager, monkeypatch):
    sh("mkdir d; touch d/.~save-000000000000-mine")
    # The block never ends, as in a server that is killed.
    unfinished = atomic.staged_path(os.path.abspath("d/a"))
    Path(unfinished.__enter__()).write_text("half")
    atomic._sweep()
    assert len(os.listdir("d")) == 2
    monkeypatch.setattr(atomic, "_OWN_PREFIX", ".~save-111111111111-")
    atomic._sweep()
    assert os.listdir("d") == [".~save-000000000000-mine"]
    assert os.listdir(atomic.STAGING) == []


def test_the_readiness_probe_leaves_no_trace_and_notices_a_read_only_folder(manager):
    os.utime(".", (1, 1))
    assert can_save(manager.root_dir)
    assert os.stat(".").st_mtime == 1
    os.chmod(".", 0o500)
    assert not can_save(manager.root_dir)
