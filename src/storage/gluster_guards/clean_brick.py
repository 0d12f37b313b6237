"""clean_brick BRICK PID_FILE: removes the entries that an earlier process of this brick did not finish creating.

A brick creates a file, directory or link first, and then stores its id (GFID). After a crash in between, GlusterFS cannot delete the
entry, so its directory never heals. Such an entry is empty, and the brick has not acknowledged it.
"""

import ctypes
import errno
import os
import signal
import stat
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

GFID = "trusted.gfid"
# A crash leaves at most one entry per I/O thread. Each holds two descriptors here.
MAX_INCOMPLETE = 256
# On the brick's file system, but hidden from clients.
ASIDE = ".glusterfs/regent-cleanup"
AT_FDCWD = -100
RENAME_NOREPLACE = 1
renameat2 = ctypes.CDLL(None, use_errno=True).renameat2


class Entry(NamedTuple):
    """Addressed by its open parent, because a container can replace any directory with a link out of the brick."""

    parent: int
    name: str
    label: str

    @property
    def path(self) -> str:
        return f"/proc/self/fd/{self.parent}/{self.name}"


def path_of(inode: int) -> str:
    """Leads to the opened entry itself, even if that is a link or its name has been taken over."""
    return f"/proc/self/fd/{inode}"


def has_id(path: str, follow_symlinks: bool = True) -> bool:
    try:
        return os.getxattr(path, GFID, follow_symlinks=follow_symlinks) != b""
    except OSError as error:
        if error.errno != errno.ENODATA:
            raise
        return False


def entries_without_id(folder: int, label: str = "") -> Iterator[Entry]:
    """Closes `folder`."""
    try:
        for found in os.scandir(folder):
            entry = Entry(folder, found.name, f"{label}/{found.name}")
            if entry.label == "/.glusterfs":
                continue
            try:
                if not has_id(entry.path, follow_symlinks=False):
                    yield entry._replace(parent=os.dup(folder))
                elif found.is_dir(follow_symlinks=False):
                    yield from entries_without_id(os.open(entry.path, os.O_DIRECTORY | os.O_NOFOLLOW), entry.label)
            except (FileNotFoundError, NotADirectoryError):
                continue
            except (OSError, RecursionError) as error:
                print(f"skipped {entry.label!a}: {error}")
    finally:
        os.close(folder)


def move(source: str, target: str) -> None:
    """Raises FileExistsError instead of replacing the target."""
    if renameat2(AT_FDCWD, os.fsencode(source), AT_FDCWD, os.fsencode(target), RENAME_NOREPLACE) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), source)


def is_at(inode: int, path: str) -> bool:
    return os.path.samestat(os.fstat(inode), os.lstat(path))


def remove(brick: str, entry: Entry, inode: int) -> None:
    """Linux deletes only by name, and a rename can take over the name at any moment. So the entry is first moved out of clients' reach."""
    # A heal may be assigning the id now. It uses XATTR_CREATE too, so only one side succeeds.
    with suppress(FileExistsError):
        os.setxattr(path_of(inode), GFID, b"", os.XATTR_CREATE)
    os.makedirs(f"{brick}/{ASIDE}", 0o700, exist_ok=True)
    aside = f"{brick}/{ASIDE}/{os.urandom(8).hex()}"
    # A stop must not leave a user's entry aside.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        if has_id(path_of(inode)) or not is_at(inode, entry.path):
            return
        move(entry.path, aside)
        if is_at(inode, aside):
            (os.rmdir if stat.S_ISDIR(os.fstat(inode).st_mode) else os.unlink)(aside)
            print(f"removed the incomplete entry {entry.label!a}")
        else:
            move(aside, entry.path)
    except OSError:
        if not os.path.lexists(aside):
            raise
        print(f"{entry.label!a} changed meanwhile; the entry that had this name is now {aside}")
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def main(brick: str, pid_file: str) -> None:
    started = os.stat(pid_file).st_mtime
    incomplete: list[tuple[Entry, int]] = []
    for entry in entries_without_id(os.open(brick, os.O_DIRECTORY)):
        with suppress(FileNotFoundError):
            inode = os.open(entry.path, os.O_PATH | os.O_NOFOLLOW)
            status = os.fstat(inode)
            has_content = os.listdir(path_of(inode)) if stat.S_ISDIR(status.st_mode) else stat.S_ISREG(status.st_mode) and status.st_size
            # The brick was copied without its attributes, so its empty files may be the user's too.
            if (has_content and not has_id(path_of(inode))) or len(incomplete) == MAX_INCOMPLETE:
                print(f"not cleaning {brick}: {entry.label!a} was not written by GlusterFS")
                return
            # The running process may still be creating a newer one.
            if status.st_mtime < started:
                incomplete.append((entry, inode))
            else:
                os.close(inode)
                os.close(entry.parent)
    for entry, inode in incomplete:
        with suppress(FileNotFoundError):
            remove(brick, entry, inode)
