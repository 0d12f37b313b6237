"""Files that another program overwrites, moves or removes after Jupyter has saved them."""

import os

import pytest
from support.share import sh
from support.versions import Manager

WRITERS = {
    "a.ipynb": lambda manager: manager.write_notebook("a.ipynb", "first", "last"),
    "a.txt": lambda manager: manager.write("a.txt", b"only"),
    "a.bin": lambda manager: manager.upload("a.bin", 2),
}
KEEPING_TIME = "cp -p $f t; printf x | dd of=$f conv=notrunc; touch -r t $f; rm t"
CHANGES = ["rm $f", "mv $f moved", ": > $f", "echo more >> $f", KEEPING_TIME, "echo new > t; mv t $f"]


@pytest.mark.parametrize("is_failover", [False, True])
@pytest.mark.parametrize("path", ["a.txt", "a.ipynb", pytest.param("a.bin", marks=pytest.mark.slow)])
async def test_the_last_save_can_be_restored_after_any_outside_change(manager, path, is_failover):
    for script in CHANGES:
        await manager.purge_history(path)
        await WRITERS[path](manager)
        saved = sh(f"f={path}; cat $f; {script}")
        manager = Manager() if is_failover else manager
        is_gone = not os.path.exists(path)
        assert [each.path for each in manager.history.deletions("")] == [path] * is_gone, script
        last = (await manager.list_versions(path))[-1]
        assert (last.kind == "deleted", manager.history.read(last)) == (is_gone, saved), script
        await manager.restore(path)
        assert (sh(f"cat {path}"), manager.history.deletions("")) == (saved, []), script


async def test_a_removed_folder_returns_with_its_saved_files_and_modes_or_is_purged_with_their_versions(manager):
    sh("mkdir -p d/e; touch d/key; chmod 700 d/key")
    await manager.write("d/key", b"1")
    await manager.write("d/e/b", b"old", b"2")
    sh("rm -r d")
    assert [(each.path, each.size) for each in manager.history.deletions("")] == [("d/key", 1), ("d", 2), ("d/e/b", 1)]
    await manager.restore("d")
    assert sh("cat d/key d/e/b; stat -c %a d/key d/e/b") == b"12700\n644\n"
    await manager.restore("d/e/b", 0)
    sh("rm -r d/e")
    await manager.restore("d/e", to="f")
    assert sh("cat f/b") == b"old"
    await manager.purge_version("d/e", str((await manager.list_versions("d/e"))[-1].id))
    assert manager.history.deletions("") == []
    assert await manager.contents("d/e/b") == []


async def test_a_path_that_cannot_be_examined_hides_no_other_deleted_file(manager):
    sh("mkdir loop")
    await manager.write("loop/a", b"1")
    await manager.write("b", b"2")
    sh("rm -r loop b; ln -s loop loop")
    manager.maintain()
    assert [each.path for each in manager.history.deletions("")] == ["b"]


async def test_the_last_save_is_unlisted_follows_a_rename_and_expires_30_days_after_its_file_loses_it(manager):
    await manager.write("a", b"saved")
    await manager.rename("a", "b")
    sh("touch -d 2001-01-01 b")
    manager.maintain(days_later=100)
    assert await manager.contents("b") == []
    assert await manager.list_checkpoints("b") == []
    assert manager.history.deletions("") == []
    sh("rm b")
    for days, left in ((101, [b"saved"]), (130, [b"saved"]), (132, [])):
        manager.maintain(days_later=days)
        assert await manager.contents("b") == left
    await manager.write("c", b"saved")
    sh("printf other > c")
    await manager.delete("c")
    assert await manager.contents("c") == [b"saved", b"other"]
