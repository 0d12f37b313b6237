"""Deleted files and folders. One rename deletes or restores a tree with its modes, links and times."""

import os
import stat
from contextlib import suppress

from regent_jupyter.contents.trees import remove_if_present, status_of, unlock, walk

from . import retention
from .files import BLOCK_BYTES, stored_bytes
from .transit import Transit
from .version import FileType, Version


def type_of(status: os.stat_result) -> FileType:
    return "file" if stat.S_ISREG(status.st_mode) else "directory" if stat.S_ISDIR(status.st_mode) else "other"


def ids_in(folder: str) -> set[int]:
    with suppress(FileNotFoundError):
        return {int(name) for name in os.listdir(folder) if name.isdecimal()}
    return set()


class Trash:
    def __init__(self, folder: str, transit: Transit) -> None:
        self.folder = folder
        self.transit = transit

    def on_share(self, deletion_id: int) -> str:
        return os.path.join(self.folder, str(deletion_id))

    def location(self, deletion_id: int) -> str:
        return self.transit.location(deletion_id) or self.on_share(deletion_id)

    def ids(self) -> set[int]:
        return set(filter(self.transit.location, ids_in(self.transit.folder))) | ids_in(self.folder)

    def find(self, deletion: Version, path: str) -> tuple[str, os.stat_result] | None:
        """Locates a path within a deletion. Follows no link, because it could lead to a file that was not deleted."""
        status = status_of(location := self.location(deletion.id))
        for name in path.removeprefix(deletion.path).split("/")[1:]:
            if status is None or type_of(status) != "directory":
                return None
            status = status_of(location := os.path.join(location, name))
        return (location, status) if status else None

    def trim(self, deletion: Version, limit: int) -> Version | None:
        """
        Removes files from a deleted folder until it fits the limits. Returns the deletion with its size, or None for a single file that is
        too large.
        """
        location, max_file = self.location(deletion.id), retention.max_file_bytes(limit)
        if deletion.type != "directory":
            size = os.lstat(location).st_size
            return deletion._replace(size=size, stored=stored_bytes(size)) if size <= max_file else None
        files: list[tuple[bool, bool, int, str]] = []
        stored = 0
        for path, status in walk(location):
            unlock(path, status, stat.S_IRUSR | stat.S_IXUSR)
            stored += space_of(status)
            if not stat.S_ISDIR(status.st_mode):
                # What was written after the deletion goes before what the user deleted.
                files.append((status.st_size > max_file, status.st_mtime_ns // 10**6 > deletion.at_ms, status.st_size, path))
        files.sort()
        omitted = deletion.omitted
        while files and (files[-1][0] or stored > retention.max_folder_bytes(limit)):
            *_, size, path = files.pop()
            remove_if_present(path)
            stored -= stored_bytes(size)
            omitted += 1
        return deletion._replace(size=sum(size for *_, size, _ in files), stored=stored, omitted=omitted)


def space_of(status: os.stat_result) -> int:
    return BLOCK_BYTES if stat.S_ISDIR(status.st_mode) else stored_bytes(status.st_size)
