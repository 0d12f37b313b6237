"""
Replaced files that are not in the index yet. A link's name is ID-PATH, so that one operation records a version, and the next Jupyter finds
it after a crash. A path that is too long for a name is the target of the symbolic link ID.path.

ID+PATH is a stored copy of a notebook, which is only read. It becomes the notebook's checkpoint, unless the index has one.
"""

import errno
import os
import re
from contextlib import suppress
from urllib.parse import unquote

from regent_jupyter.contents.access import record
from regent_jupyter.contents.atomic import Previous
from regent_jupyter.contents.mounts import Mount, mount_of
from regent_jupyter.contents.staging import staged_path
from regent_jupyter.contents.tree_copy import copy_entry

from .version import Kind

NAME_MAX = 255
NAME = re.compile(r"([0-9]+)[-+]")


class Incoming:
    def __init__(self, folder: str) -> None:
        self.folder = folder
        self._foreign_mounts: set[Mount] = set()

    def must_copy(self, previous: Previous) -> bool:
        """Whether a link from the file's mount has failed before."""
        return bool(self._foreign_mounts) and mount_of(previous.file, previous.status.st_dev) in self._foreign_mounts

    def add(self, version_id: int, path: str, previous: Previous) -> bool:
        """Links or copies a file into the folder. Returns whether it is a link."""
        prefix = os.path.join(self.folder, str(version_id))
        short_entry = f"{prefix}-"
        entry = short_entry + path.replace("%", "%25").replace("/", "%2F")
        if len(os.fsencode(os.path.basename(entry))) > NAME_MAX:
            entry = short_entry
            os.symlink(path, f"{prefix}.path")
        try:
            if previous.can_link:
                os.link(previous.file, entry)
                return True
        except OSError as error:
            if error.errno == errno.EXDEV:
                self._foreign_mounts.add(mount_of(previous.file, previous.status.st_dev))
        with staged_path(entry) as staged:
            copy_entry(previous.file, staged, previous.status, record)
            os.replace(staged, entry)
        return False

    def entries(self) -> list[tuple[int, str]]:
        """Returns the id and location of each entry, oldest first."""
        matches = map(NAME.match, os.listdir(self.folder))
        return sorted((int(match[1]), os.path.join(self.folder, match.string)) for match in matches if match)


def kind_of(entry: str) -> Kind:
    return "save" if _after_id(entry).startswith("-") else "checkpoint"


def path_of(entry: str) -> str:
    return unquote(_encoded_path(entry)) or os.readlink(f"{entry[:-1]}.path")


def remove(entry: str) -> None:
    with suppress(FileNotFoundError):
        os.unlink(entry)
        if not _encoded_path(entry):
            os.unlink(f"{entry[:-1]}.path")


def _encoded_path(entry: str) -> str:
    return _after_id(entry)[1:]


def _after_id(entry: str) -> str:
    return os.path.basename(entry).lstrip("0123456789")
