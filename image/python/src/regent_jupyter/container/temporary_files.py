"""The files on the container's own disk, and the user's processes that write them. Every function blocks."""

import os
import stat
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

# The folders of the image in which the notebook user can write. The packages keep their own distance from a full disk.
ROOTS = ("/tmp", "/var/tmp", "/scratch", "/home/regent", "/home/user")
# `expendable` gives this to the user's programs.
USER_OOM_SCORE = "1000"


class File(NamedTuple):
    path: str
    inode: int
    # The space that it takes, which is less than the length of a sparse file.
    size: int
    changed_at: float


class Process(NamedTuple):
    # Each kernel, terminal, job and login is a session.
    session: int
    # To any disk, including what its exited children wrote. Linux does not count `fallocate`.
    written_bytes: int


class Descriptor(NamedTuple):
    pid: int
    # Its path in /proc, which also leads to an unlinked file.
    link: str
    file: File
    is_unlinked: bool


def _file(path: str, status: os.stat_result) -> File:
    return File(path, status.st_ino, status.st_blocks * 512, status.st_ctime)


def user_processes() -> dict[int, Process]:
    found: dict[int, Process] = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with suppress(OSError):
            if Path(f"/proc/{pid}/oom_score_adj").read_text().strip() == USER_OOM_SCORE:
                counters = dict(map(str.split, Path(f"/proc/{pid}/io").read_text().splitlines()))
                found[pid] = Process(os.getsid(pid), int(counters["write_bytes:"]))
    return found


def open_for_writing(roots: Sequence[str]) -> Iterator[Descriptor]:
    """Touches no file outside `roots`, because the share may hang."""
    prefixes = tuple(f"{root}/" for root in roots)
    for pid in user_processes():
        with suppress(OSError):
            for number in os.listdir(f"/proc/{pid}/fd"):
                with suppress(OSError):
                    path = os.readlink(link := f"/proc/{pid}/fd/{number}")
                    if path.startswith(prefixes) and os.lstat(link).st_mode & stat.S_IWUSR:
                        status = os.stat(link)
                        # The descriptor may have been reused meanwhile.
                        if os.readlink(link) == path:
                            yield Descriptor(pid, link, _file(path.removesuffix(" (deleted)"), status), status.st_nlink == 0)


def walk(roots: Sequence[str]) -> Iterator[File]:
    """Yields each file and folder once, also those that are unlinked but open. Follows no link and enters no mount."""
    seen: set[int] = set()
    for root in filter(os.path.isdir, roots):
        folders, device = [root], os.stat(root).st_dev
        while folders:
            with suppress(OSError), os.scandir(folders.pop()) as entries:
                for entry in entries:
                    with suppress(OSError):
                        status = entry.stat(follow_symlinks=False)
                        if stat.S_ISDIR(status.st_mode):
                            if status.st_dev != device:
                                continue
                            folders.append(entry.path)
                        elif status.st_ino in seen:
                            continue
                        elif status.st_nlink > 1:
                            seen.add(status.st_ino)
                        yield _file(entry.path, status)
    yield from {each.file.inode: each.file for each in open_for_writing(roots) if each.is_unlinked}.values()


def delete(file: File, roots: Sequence[str]) -> bool:
    """Also empties the file, because a descriptor would keep its space. Returns whether the space is free."""
    for path in (file.path, *(each.link for each in open_for_writing(roots) if each.file.inode == file.inode)):
        with suppress(OSError), open(path, "r+b", buffering=0) as opened:
            if os.fstat(opened.fileno()).st_ino == file.inode:
                opened.truncate(0)
                if path == file.path:
                    with suppress(OSError):
                        os.unlink(path)
                return True
    return False
