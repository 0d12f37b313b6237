"""Finds what other programs did to files that have versions. Nothing watches the share: a listing compares the files with the index."""

import os
import stat
from collections.abc import Iterable
from functools import cache

from regent_jupyter.container.share import is_outage

from .objects import name_of_file
from .version import Version, is_within


def has_content(file: str, version: Version, trusts_time: bool = False) -> bool:
    """Whether the file has the version's content. With `trusts_time`, an equal size and modification time count as proof."""
    try:
        status = os.stat(file)
        if not stat.S_ISREG(status.st_mode) or status.st_size != version.size:
            return False
        return (trusts_time and abs(status.st_mtime - version.modified_s) < 1e-5) or name_of_file(file) == version.blob
    except OSError as error:
        if is_outage(error):
            raise
        return False


def deletions(root: str, top: str, versions: Iterable[Version]) -> list[Version]:
    """
    Returns the newest version of each missing file at or below `top`, as a deletion. The outermost missing folders are deletions too, with
    the id of their newest file. None of these is in the index or in the trash.
    """

    @cache
    def names_in(folder: str) -> set[str] | None:
        try:
            return set(os.listdir(os.path.join(root, folder)))
        except (FileNotFoundError, NotADirectoryError):
            return set()
        except OSError as error:
            if is_outage(error):
                raise
            return None

    def is_missing(path: str) -> bool:
        folder, name = os.path.split(path)
        return path != "" and (names := names_in(folder)) is not None and name not in names

    newest = {each.path: each for each in sorted(versions) if each.blob and not each.deletion and is_within(each.path, top)}
    files = sorted(each._replace(kind="deleted", author="") for each in newest.values() if is_missing(each.path))
    folders: dict[str, Version] = {}
    for file in files:
        folder = file.path
        while folder != top and is_missing(os.path.dirname(folder)):
            folder = os.path.dirname(folder)
        if folder != file.path:
            size = file.size + (folders[folder].size if folder in folders else 0)
            folders[folder] = Version(file.id, file.at_ms, folder, "deleted", file.modified_s, size, type="directory")
    return [*files, *folders.values()]
