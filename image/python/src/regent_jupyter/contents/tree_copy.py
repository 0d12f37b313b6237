"""Copies a file or folder to another mount, where a rename cannot move it. Keeps access, attributes, times and symbolic links."""

import errno
import os
import stat
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

from .access import Access, File, attributes_of, grant, recorded_access, set_user_attributes
from .staging import staged_path
from .stream import copy_into, set_times
from .trees import is_unchanged, remove_tree, rename_new, require_removable, require_writable, status_of, sync_path, unlock, walk

# Creating a file on the share mostly waits for the network.
THREADS = 8

# `grant` for a copy among the user's files, and `record` for one in the history.
SetAccess = Callable[[File, Access], None]


class TreeCopy:
    """A copy at `target`, of a tree in which other programs may still work. Sockets and devices are left out."""

    def __init__(self, target: str, set_access: SetAccess = grant) -> None:
        self._target = target
        self._set_access = set_access
        # The status that each original had before it was copied. A key is empty for the top, and otherwise starts with a slash.
        self._copied: dict[str, os.stat_result] = {}

    def update(self, source: str) -> None:
        """Copies and syncs what is new or has changed, and removes the copies of originals that are gone."""
        entries = _entries(source)
        folders = [key for key, status in entries.items() if stat.S_ISDIR(status.st_mode)]
        for key in folders:
            self._create_folder(self._target + key)
        for key in sorted(self._copied.keys() - entries.keys()):
            with suppress(FileNotFoundError, NotADirectoryError):
                remove_tree(self._target + key)
            del self._copied[key]

        def copy(key: str) -> None:
            try:
                self._copy(source + key, self._target + key, entries[key])
            except FileNotFoundError:
                if status_of(source + key):
                    raise
            self._copied[key] = entries[key]

        changed = [key for key in sorted(entries.keys() - folders) if not is_unchanged(self._copied.get(key), entries[key])]
        with ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(copy, changed))
        for key in reversed(folders):
            copy(key)

    def is_current(self, source: str) -> bool:
        entries = _entries(source)
        return entries.keys() == self._copied.keys() and all(is_unchanged(self._copied[key], entries[key]) for key in entries)

    def remove_originals(self, source: str) -> None:
        """Removes the originals that have been copied. New and changed files stay, with their folders, and another `update` adds them."""
        copied = sorted(self._copied.items())
        self._copied = {}
        for key, status in copied:
            unlock(source + key, status)
        for key, status in reversed(copied):
            try:
                if stat.S_ISDIR(status.st_mode):
                    os.rmdir(source + key)
                elif is_unchanged(status, status_of(source + key)):
                    os.unlink(source + key)
            except OSError as error:
                if error.errno not in (errno.ENOTEMPTY, errno.ENOENT):
                    raise

    def _create_folder(self, path: str) -> None:
        try:
            os.mkdir(path, 0o700)
        except FileExistsError:
            if stat.S_ISDIR((status := os.lstat(path)).st_mode):
                unlock(path, status)
                return
            os.unlink(path)
            os.mkdir(path, 0o700)

    def _copy(self, source: str, target: str, status: os.stat_result) -> None:
        try:
            copy_entry(source, target, status, self._set_access)
        except FileExistsError:
            with staged_path(target) as staged:
                copy_entry(source, staged, status, self._set_access)
                if stat.S_ISDIR(os.lstat(target).st_mode):
                    remove_tree(target)
                os.replace(staged, target)


def copy_entry(source: str, target: str, status: os.stat_result, set_access: SetAccess = grant) -> None:
    """Creates a durable copy of a file, link or pipe. For a folder, it copies only the metadata, to an existing one."""

    def copy_metadata(copy: File) -> None:
        set_user_attributes(copy, attributes := attributes_of(source))
        set_times(copy, status)
        set_access(copy, recorded_access(status, attributes))

    if stat.S_ISLNK(status.st_mode):
        os.symlink(os.readlink(source), target)
        os.utime(target, ns=(status.st_atime_ns, status.st_mtime_ns), follow_symlinks=False)
    elif stat.S_ISREG(status.st_mode):
        with open(target, "xb", opener=partial(os.open, mode=0o600)) as file:
            copy_into(source, file)
            copy_metadata(file.fileno())
            os.fsync(file.fileno())
    elif stat.S_ISFIFO(status.st_mode):
        os.mkfifo(target, 0o600)
        copy_metadata(target)
    elif stat.S_ISDIR(status.st_mode):
        copy_metadata(target)


def move(source: str, target: str) -> None:
    """Moves a file or folder to a free name, also on another mount. What is written during such a move stays at `source`."""
    try:
        return rename_new(source, target)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
    require_removable(source, is_copied=True)
    require_writable(os.path.dirname(target))
    with staged_path(target) as staged:
        (copy := TreeCopy(staged)).update(source)
        rename_new(staged, target)
    sync_path(os.path.dirname(target))
    copy.remove_originals(source)


def _entries(top: str) -> dict[str, os.stat_result]:
    return {path.removeprefix(top): status for path, status in walk(top)}
