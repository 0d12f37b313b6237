"""
Replaced files that are not in the index yet. A link's name is ID-PATH, so that one operation records a version, and the next Jupyter finds
it after a crash. A path that is too long for a name is the target of the symbolic link ID.path.
"""

import os
import re
import shutil
from contextlib import suppress
from urllib.parse import unquote

from regent_atomic import staged_path

from .version import new_id

NAME_MAX = 255
NAME = re.compile(r"([0-9]+)-(.*)", re.DOTALL)


class Incoming:
    def __init__(self, folder: str) -> None:
        self.folder = folder

    def add(self, path: str, file: str) -> str:
        """Returns the entry's location."""
        prefix = os.path.join(self.folder, str(new_id()))
        entry = f"{prefix}-{path.replace('%', '%25').replace('/', '%2F')}"
        if len(os.fsencode(os.path.basename(entry))) > NAME_MAX:
            entry = f"{prefix}-"
            os.symlink(path, f"{prefix}.path")
        try:
            os.link(file, entry)
        except OSError:
            # The file may belong to another user or file system.
            copy_to(entry, file)
        return entry

    def entries(self) -> list[tuple[int, str]]:
        """Ids and locations, oldest first."""
        matches = map(NAME.fullmatch, os.listdir(self.folder))
        return sorted((int(match[1]), os.path.join(self.folder, match[0])) for match in matches if match)


def copy_to(entry: str, file: str) -> None:
    with staged_path(entry) as staged:
        shutil.copy2(file, staged)
        os.replace(staged, entry)


def path_of(entry: str) -> str:
    return unquote(_encoded_path(entry)) or os.readlink(f"{entry[:-1]}.path")


def remove(entry: str) -> None:
    with suppress(FileNotFoundError):
        os.unlink(entry)
        if not _encoded_path(entry):
            os.unlink(f"{entry[:-1]}.path")


def _encoded_path(entry: str) -> str:
    return os.path.basename(entry).partition("-")[2]
