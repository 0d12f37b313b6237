"""clean_brick.py BRICK PID_FILE: removes the entries that an earlier process of this brick did not finish creating.

A brick creates a file, directory or link first, and then stores its id (GFID). After a crash in between, GlusterFS cannot delete the
entry, so its directory never heals. Such an entry is empty, and the brick has not acknowledged it.
"""

import errno
import os
import stat
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

GFID = "trusted.gfid"
# A crash leaves at most one entry per I/O thread. Each holds a descriptor here.
MAX_INCOMPLETE = 256


class Entry(NamedTuple):
    """Addressed by its open parent, because a container can replace any directory with a link out of the brick."""

    parent: int
    name: str
    label: str

    @property
    def path(self) -> str:
        return f"/proc/self/fd/{self.parent}/{self.name}"


def has_id(entry: Entry) -> bool:
    try:
        return os.getxattr(entry.path, GFID, follow_symlinks=False) != b""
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
                if not has_id(entry):
                    yield entry._replace(parent=os.dup(folder))
                elif found.is_dir(follow_symlinks=False):
                    yield from entries_without_id(os.open(entry.path, os.O_DIRECTORY | os.O_NOFOLLOW), entry.label)
            except (FileNotFoundError, NotADirectoryError):
                continue
            except (OSError, RecursionError) as error:
                print(f"skipped {entry.label!a}: {error}")
    finally:
        os.close(folder)


def remove(entry: Entry) -> None:
    # A heal may be assigning the id now. It uses XATTR_CREATE too, so only one side succeeds.
    with suppress(FileExistsError):
        os.setxattr(entry.path, GFID, b"", os.XATTR_CREATE, follow_symlinks=False)
    if has_id(entry):
        return
    # A file that is renamed onto this name right now loses this replica, until its next lookup heals it.
    try:
        os.unlink(entry.path)
    except IsADirectoryError:
        os.rmdir(entry.path)
    print(f"removed the incomplete entry {entry.label!a}")


def clean(brick: str, pid_file: str) -> None:
    started = os.stat(pid_file).st_mtime
    incomplete: list[Entry] = []
    for entry in entries_without_id(os.open(brick, os.O_DIRECTORY)):
        with suppress(FileNotFoundError):
            status = os.lstat(entry.path)
            has_content = os.listdir(entry.path) if stat.S_ISDIR(status.st_mode) else stat.S_ISREG(status.st_mode) and status.st_size
            # The brick was copied without its attributes, so its empty files may be the user's too.
            if (has_content and not has_id(entry)) or len(incomplete) == MAX_INCOMPLETE:
                print(f"not cleaning {brick}: {entry.label!a} was not written by GlusterFS")
                return
            # The running process may still be creating a newer one.
            if status.st_mtime < started:
                incomplete.append(entry)
    for entry in incomplete:
        with suppress(FileNotFoundError):
            remove(entry)


if __name__ == "__main__":
    clean(*sys.argv[1:])
