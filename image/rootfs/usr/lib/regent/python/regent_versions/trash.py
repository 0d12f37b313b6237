"""Deleted files and folders. One rename deletes or restores a tree with its modes, links and times."""

import os
import stat
from collections.abc import Generator
from contextlib import contextmanager, suppress

from regent_contents import remove_tree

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
        return {int(name) for name in os.listdir(self.folder) if name.isdecimal()}

    def find(self, deletion: Version, path: str) -> tuple[str, os.stat_result] | None:
        """Locates a path within a deletion. Follows no link, because it could lead to a file that was not deleted."""
        status = status_of(location := self.location(deletion.id))
        for name in path.removeprefix(deletion.path).split("/")[1:]:
            if status is None or type_of(status) != "directory":
                return None
            status = status_of(location := os.path.join(location, name))
        return (location, status) if status else None

    def trim(self, deletion: Version, limit: int) -> Version:
        """Frees the largest files of a deleted folder until the rest may be kept. Returns the deletion with its size."""
        files: list[tuple[int, str]] = []
        folders = [self.location(deletion.id)]
        for folder in folders:
            if not os.access(folder, os.R_OK | os.X_OK):
                os.chmod(folder, 0o700)
            with os.scandir(folder) as entries:
                for entry in entries:
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
                    else:
                        files.append((entry.stat(follow_symlinks=False).st_size, entry.path))
        files.sort()
        stored = len(folders) * BLOCK_BYTES + sum(stored_bytes(size) for size, _ in files)
        omitted = deletion.omitted
        while files and (files[-1][0] > retention.max_file_bytes(limit) or stored > retention.max_folder_bytes(limit)):
            size, file = files.pop()
            remove(file)
            stored -= stored_bytes(size)
            omitted += 1
        return deletion._replace(size=sum(size for size, _ in files), stored=stored, omitted=omitted)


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
