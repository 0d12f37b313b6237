"""Jupyter's root on another file system than the history, as with `notebook-dir`."""

import asyncio
import errno
import os
import tempfile
import threading
from pathlib import Path
from unittest.mock import patch

import pytest
from support.share import other_file_system, sh
from support.versions import MIB, STORE, Manager, refused, set_limit

from regent_jupyter.contents import atomic, staging, tree_copy
from regent_jupyter.contents.trees import remove_tree
from regent_jupyter.contents.uploads import LAST, Upload
from regent_jupyter.server.readiness import can_save
from regent_jupyter.versions import deletions

LISTING = "find . -printf '%p %y %m %l %T@\\n' | sort"


@pytest.fixture
def manager(notebooks, monkeypatch):
    root = Path(tempfile.mkdtemp(dir=other_file_system(notebooks)), "notebooks")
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


@pytest.mark.parametrize("limit_mib", [0, 1024])
async def test_renaming_a_folder_removes_the_chunks_of_only_the_uploads_into_it(limit_mib, manager):
    set_limit(limit_mib)
    sh("mkdir -p old/inner older; printf mine > old/.~upload-mine")
    for path in ("old/a", "old/inner/a", "older/a"):
        Upload(os.path.abspath(path)).add(1, b"1")
    await manager.rename("old", "new")
    assert sorted(map(str, Path("new").rglob("*"))) == ["new/.~upload-mine", "new/inner"]
    assert Upload(os.path.abspath("older/a")).add(LAST, b"2") == 2


async def test_a_save_after_a_purge_keeps_what_it_replaces(manager):
    await manager.write("a", b"1", b"2", b"3")
    await manager.purge_history("a")
    await manager.write("a", b"4")
    assert await manager.contents("a") == [b"3"]


async def test_a_save_is_a_rename_and_an_upload_appears_whole(manager):
    await manager.write("a", b"old")
    with open("a", "rb") as reader:
        await manager.write("a", bytes(MIB), chunk=1)
        assert sh("ls; cat a; wc -c < $(echo .~upload-*)") == b"a\nold%d\n" % MIB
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


@pytest.fixture
def slow_copy(monkeypatch):
    """Holds back the copy of a deletion until the event is set."""
    resume = threading.Event()
    copy_into = tree_copy.copy_into
    monkeypatch.setattr(tree_copy, "copy_into", lambda *args: resume.wait() and copy_into(*args))
    monkeypatch.setattr(deletions, "WAIT_S", 0)
    yield resume
    resume.set()


async def test_a_deleted_folder_goes_before_its_copy_and_later_files_are_not_lost(manager, slow_copy):
    sh("git init -q; mkdir -p p/d; echo old > p/d/a")
    working_folder = os.open("p/d", os.O_RDONLY)
    await manager.delete("p/d")
    assert sh("ls p; git status --short") == b""
    Path(f"/proc/self/fd/{working_folder}/late").write_text("late")
    os.close(working_folder)
    sh("mkdir p/d; echo new > p/d/b")
    await manager.rename("p", "q")
    slow_copy.set()
    manager.maintain()
    assert sh("ls -A; cat q/d/*") == b".git\nq\nnew\n"
    assert [await manager.contents(path) for path in ("q/d/a", "q/d/late")] == [[b"old\n"], [b"late"]]


@pytest.mark.parametrize("command", ["clean -fdx", "clean -fdX", "clean -fx .", "stash --all"])
async def test_git_leaves_a_deletion_that_is_being_copied(command, manager, slow_copy):
    git = "git -c user.name=a -c user.email=a@example.org"
    sh(f"git init -q; {git} commit -q --allow-empty -m empty; mkdir d; echo x > d/a; echo y > d/b")
    await manager.delete("d")
    sh(f"{git} {command} && {git} {command}")
    slow_copy.set()
    manager.maintain()
    assert os.listdir() == [".git"]
    await manager.restore("d")
    assert sh("cat d/a d/b") == b"x\ny\n"


async def test_a_deletion_that_release_0_6_0_left_in_transit_is_completed(manager):
    sh("mkdir d; echo x > d/a")
    with patch.object(tree_copy, "copy_into", side_effect=OSError(errno.EIO, "failed")):
        await manager.delete("d")
    sh(f"name=$(echo .~deleted-*); mv $name/$name/content $name; rm -r $name/$name; ln -sfn . {STORE}/transit/*")
    Manager().maintain()
    assert os.listdir() == [] and await Manager().contents("d/a") == [b"x\n"]


async def test_a_folder_can_be_restored_while_it_is_copied(manager, slow_copy):
    sh("mkdir d; echo x > d/a")
    await manager.delete("d")
    await manager.restore("d")
    slow_copy.set()
    manager.maintain()
    assert sh(f"ls -A; cat d/a; ls {STORE}/trash") == b"d\nx\n"


async def test_a_restored_folder_has_a_file_that_was_added_just_after_the_copy(manager):
    remove_originals = tree_copy.TreeCopy.remove_originals

    def write_and_remove(copy, source):
        Path(source, "late").write_text("late")
        remove_originals(copy, source)

    sh("mkdir d; echo x > d/a")
    with patch.object(tree_copy.TreeCopy, "remove_originals", write_and_remove):
        await manager.delete("d")
    await manager.restore("d")
    assert sh("ls -A; cat d/*") == b"d\nx\nlate"


async def test_a_deletion_and_a_removal_of_a_checkpoint_do_not_wait_for_the_copy_of_another(manager, slow_copy, monkeypatch):
    sh("touch a b c")
    await manager.delete("a")
    monkeypatch.setattr(deletions, "WAIT_S", 600)
    async with asyncio.timeout(20):
        await manager.delete("b")
        await manager.delete_checkpoint((await manager.create_checkpoint("c"))["id"], "c")
    slow_copy.set()
    manager.maintain()
    assert os.listdir() == ["c"]


async def test_a_save_over_a_large_file_copies_it_outside_the_event_loop(manager, slow_copy):
    sh("truncate -s 9M a")
    save = asyncio.create_task(manager.write("a", b"new"))
    while not (save.done() or slow_copy._cond._waiters):
        await asyncio.sleep(0.01)
    slow_copy.set()
    await save
    assert await manager.contents("a") == [bytes(9 * MIB)]


async def test_a_deletion_whose_copy_fails_stays_readable_and_the_next_server_completes_it(manager):
    sh("mkdir d; echo x > d/a")
    with patch.object(tree_copy, "copy_into", side_effect=OSError(errno.EMFILE, "Too many open files")):
        await manager.delete("d")
    assert await manager.contents("d/a") == [b"x\n"]
    (successor := Manager()).maintain()
    assert (os.listdir(), await successor.contents("d/a")) == ([], [b"x\n"])


async def test_a_move_to_another_file_system_keeps_modes_and_a_refused_one_leaves_no_copy(manager, notebooks):
    sh(f"ln -s {notebooks} far; mkdir d fixed; echo x | tee fixed/b > d/a; chmod 640 d/a; chmod 555 fixed")
    await manager.rename("d", "far/d")
    with refused(403):
        await manager.rename("fixed/b", "far/b")
    assert sh("ls -A; ls -A far/; stat -c %a far/d/a; cat far/d/a").split() == [b"far", b"fixed", b"d", b"640", b"x"]


async def test_the_next_server_removes_what_a_killed_save_left_and_nothing_else(manager, monkeypatch):
    sh("mkdir d; touch d/.~save-000000000000-mine")
    # The block never ends, as in a server that is killed.
    unfinished = staging.staged_path(os.path.abspath("d/a"))
    Path(unfinished.__enter__()).write_text("half")
    staging._sweep()
    assert len(os.listdir("d")) == 2
    monkeypatch.setattr(staging, "_OWN_PREFIX", ".~save-111111111111-")
    staging._sweep()
    assert os.listdir("d") == [".~save-000000000000-mine"]
    assert os.listdir(staging.STAGING) == []


def test_the_readiness_probe_leaves_no_trace_and_notices_a_read_only_folder(manager):
    os.utime(".", (1, 1))
    assert can_save(manager.root_dir)
    assert os.stat(".").st_mtime == 1
    os.chmod(".", 0o500)
    assert not can_save(manager.root_dir)
