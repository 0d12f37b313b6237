"""Copies a file or folder to another file system, where a rename cannot move it. Keeps modes, times and links, and follows none."""

import os
import shutil
import stat
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import NamedTuple

from .files import BLOCK_BYTES, stored_bytes

# Creating a file on the share mostly waits for the network.
THREADS = 8


class _Entry(NamedTuple):
    # Appended to the top of the tree, so it is empty or starts with a slash.
    suffix: str
    status: os.stat_result


class Tree:
    def __init__(self, top: str) -> None:
        self._top = top
        self._folders: list[_Entry] = []
        self._files: list[_Entry] = []
        # The number of entries that a copy lacks.
        self.omitted = 0
        entries = [_Entry("", os.lstat(top))]
        for entry in entries:
            if stat.S_ISDIR(entry.status.st_mode):
                self._folders.append(entry)
                entries.extend(self._list(entry.suffix))
            elif stat.S_IFMT(entry.status.st_mode) in (stat.S_IFREG, stat.S_IFLNK, stat.S_IFIFO):
                self._files.append(entry)
            else:
                self.omitted += 1

    def limit(self, max_file_bytes: int, max_bytes: int) -> None:
        """Omits the largest files until the rest fits."""
        self._files.sort(key=lambda file: file.status.st_size)
        stored = len(self._folders) * BLOCK_BYTES + sum(stored_bytes(file.status.st_size) for file in self._files)
        while self._files and (self._files[-1].status.st_size > max_file_bytes or stored > max_bytes):
            stored -= stored_bytes(self._files.pop().status.st_size)
            self.omitted += 1

    def is_empty(self) -> bool:
        return not (self._folders or self._files)

    def copy_to(self, target: str) -> None:
        """Creates `target`. Each file is synced, because the caller then removes the original."""
        for folder in self._folders:
            os.mkdir(target + folder.suffix, 0o700)
        with ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(lambda file: _copy_file(self._top + file.suffix, target + file.suffix, file.status), self._files))
        for folder in reversed(self._folders):
            # The caller renames the top folder, which needs write permission on it.
            _set_status(target + folder.suffix, folder.status, 0 if folder.suffix else stat.S_IWUSR)

    def _list(self, suffix: str) -> list[_Entry]:
        found: list[_Entry] = []
        if not os.access(folder := self._top + suffix, os.R_OK | os.X_OK):
            os.chmod(folder, 0o700)
        for name in os.listdir(folder):
            # A process may still work there.
            with suppress(FileNotFoundError):
                found.append(_Entry(f"{suffix}/{name}", os.lstat(f"{folder}/{name}")))
        return found


def _copy_file(source: str, target: str, status: os.stat_result) -> None:
    try:
        if stat.S_ISLNK(status.st_mode):
            os.symlink(os.readlink(source), target)
            os.utime(target, ns=(status.st_atime_ns, status.st_mtime_ns), follow_symlinks=False)
        elif stat.S_ISFIFO(status.st_mode):
            os.mkfifo(target, stat.S_IMODE(status.st_mode))
        else:
            with open(source, "rb") as original, open(target, "xb") as copy:
                shutil.copyfileobj(original, copy, 1 << 20)
                copy.flush()
                _set_status(copy.fileno(), status)
                os.fsync(copy.fileno())
    except FileNotFoundError as error:
        if error.filename != source or os.path.lexists(source):
            raise


def _set_status(target: str | int, status: os.stat_result, extra_mode: int = 0) -> None:
    os.chmod(target, stat.S_IMODE(status.st_mode) | extra_mode)
    os.utime(target, ns=(status.st_atime_ns, status.st_mtime_ns))
