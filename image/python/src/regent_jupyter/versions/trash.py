"""Deleted files and folders. One rename deletes or restores a tree with its modes, links and times."""

import os
import stat
from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import NamedTuple

from regent_jupyter.contents.manager import remove_tree

from . import retention
from .files import BLOCK_BYTES, status_of, stored_bytes
from .version import FileType, Version


def type_of(status: os.stat_result) -> FileType:
    return "file" if stat.S_ISREG(status.st_mode) else "directory" if stat.S_ISDIR(status.st_mode) else "other"


class Trash:
    def __init__(self, folder: str) -> None:
        self.folder = folder

    def location(self, deletion_id: int) -> str:
        return os.path.join(self.folder, str(deletion_id))

    def ids(self) -> set[int]:
        with suppress(FileNotFoundError):
            return {int(name) for name in os.listdir(self.folder) if name.isdecimal()}
        return set()

    def find(self, deletion: Version, path: str) -> tuple[str, os.stat_result] | None:
        """Locates a path within a deletion. Follows no link, because it could lead to a file that was not deleted."""
        status = status_of(location := self.location(deletion.id))
        for name in path.removeprefix(deletion.path).split("/")[1:]:
            if status is None or type_of(status) != "directory":
                return None
            status = status_of(location := os.path.join(location, name))
        return (location, status) if status else None

    def trim(self, deletion: Version, limit: int) -> Version | None:
        """Frees files of a deleted folder until the rest may be kept. Returns the deletion with its size, or None if it is too large."""
        location, max_file = self.location(deletion.id), retention.max_file_bytes(limit)
        if deletion.type != "directory":
            size = os.lstat(location).st_size
            return deletion._replace(size=size, stored=stored_bytes(size)) if size <= max_file else None
        folder_count, files = _walk(location)
        # What was written after the deletion goes before what the user deleted.
        files.sort(key=lambda file: (file.size > max_file, file.modified_ms > deletion.at_ms, file.size))
        stored = folder_count * BLOCK_BYTES + sum(stored_bytes(file.size) for file in files)
        omitted = deletion.omitted
        while files and (files[-1].size > max_file or stored > retention.max_folder_bytes(limit)):
            file = files.pop()
            remove(file.location)
            stored -= stored_bytes(file.size)
            omitted += 1
        return deletion._replace(size=sum(file.size for file in files), stored=stored, omitted=omitted)


class _File(NamedTuple):
    location: str
    size: int
    modified_ms: int


def _walk(top: str) -> tuple[int, list[_File]]:
    """The number of folders, and the files. A process that still works there may remove either meanwhile."""
    files: list[_File] = []
    folders = [top]
    for folder in folders:
        with suppress(FileNotFoundError):
            if not os.access(folder, os.R_OK | os.X_OK):
                os.chmod(folder, 0o700)
            with os.scandir(folder) as entries:
                for entry in entries:
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
                        continue
                    with suppress(FileNotFoundError):
                        status = entry.stat(follow_symlinks=False)
                        files.append(_File(entry.path, status.st_size, status.st_mtime_ns // 10**6))
    return len(folders), files


def remove(location: str) -> None:
    with suppress(FileNotFoundError), _writable(os.path.dirname(location)):
        remove_tree(location)


@contextmanager
def _writable(folder: str) -> Generator[None]:
    mode = os.stat(folder).st_mode
    if mode & stat.S_IWUSR:
        yield
        return
    os.chmod(folder, mode | stat.S_IWUSR)
    try:
        yield
    finally:
        os.chmod(folder, mode)
