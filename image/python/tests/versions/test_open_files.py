"""Deleting files that a kernel or a backup has open. An NFS client renames such a file, and refuses to delete it until it is closed."""

import errno
import os
from contextlib import ExitStack
from glob import glob

import pytest
from support.share import sh
from support.versions import STORE, set_limit


@pytest.fixture(params=["native", "imitated"])
def hold(request, monkeypatch):
    """Keeps files open until the test ends. test/servers/vm/file-systems.test.ts runs the native case on a real NFS client."""
    held, unlink = set(), os.unlink

    def unlink_like_nfs(path, *, dir_fd=None):
        if (inode := os.lstat(path, dir_fd=dir_fd).st_ino) not in held:
            return unlink(path, dir_fd=dir_fd)
        if os.path.basename(path).startswith(".nfs"):
            raise OSError(errno.EBUSY, os.strerror(errno.EBUSY), path)
        os.rename(path, os.path.join(os.path.dirname(path), f".nfs{inode:024x}"), src_dir_fd=dir_fd, dst_dir_fd=dir_fd)

    def open_all(pattern):
        for path in glob(pattern):
            files.callback(os.close, descriptor := os.open(path, os.O_RDONLY))
            held.add(os.fstat(descriptor).st_ino)
        assert held

    if request.param == "imitated":
        monkeypatch.setattr(os, "unlink", unlink_like_nfs)
    with ExitStack() as files:
        yield open_all


async def test_the_history_works_while_a_backup_reads_a_log_of_saves(manager, hold):
    await manager.write("a", b"1", b"2")
    hold(f"{STORE}/copies/*")
    assert await manager.contents("a") == [b"1"]
    await manager.write("a", b"3")
    assert await manager.contents("a") == [b"1", b"2"]


@pytest.mark.parametrize("ending", ["no history", "purge", "expiry"])
async def test_open_files_do_not_keep_the_rest_of_a_deleted_folder(manager, hold, ending):
    sh("mkdir -p d/1 d/2; touch d/1/open d/2/open d/1/other d/2/other")
    hold("d/*/open")
    os.unlink("d/1/open")
    set_limit(0 if ending == "no history" else 10)
    await manager.delete("d")
    if ending == "purge":
        await manager.purge_history("d")
    if ending == "expiry":
        manager.maintain(days_later=31)
    assert os.listdir() == []
    assert sh("find .. -name other -o -name open") == b""
