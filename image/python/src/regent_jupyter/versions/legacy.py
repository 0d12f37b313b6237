"""Jupyter's single checkpoint in .ipynb_checkpoints. A share may have it for any file, and one that is too large for history gets it."""

import os
import stat

from regent_jupyter.container.share import suppress_unless_outage
from regent_jupyter.contents.trees import remove_if_present, status_of

from .version import Version, is_live_checkpoint

FOLDER = ".ipynb_checkpoints"
ID, NAME = 0, "checkpoint"


def location(file: str) -> str:
    folder, name = os.path.split(file)
    stem, extension = os.path.splitext(name)
    return os.path.join(folder, FOLDER, f"{stem}-{NAME}{extension}")


def versions(root: str, path: str) -> list[Version]:
    with suppress_unless_outage(PermissionError):
        if (status := status_of(location(os.path.join(root, path)))) and stat.S_ISREG(status.st_mode):
            return [Version(ID, 0, path, "checkpoint", status.st_mtime, status.st_size, stat.S_IMODE(status.st_mode))]
    return []


def newest_checkpoint(oldest_first: list[Version]) -> Version | None:
    """Returns the newest checkpoint, or None. Scripts request it by the id NAME, which Jupyter gives to every checkpoint."""
    if not (checkpoints := list(filter(is_live_checkpoint, oldest_first))):
        return None
    first, last = checkpoints[0], checkpoints[-1]
    return first if first.id == ID and first.modified_s != last.supersedes else last


def purge(top: str) -> None:
    if status_of(location(top)):
        remove_if_present(location(top))
    if not os.path.islink(top):
        for parent, folders, _ in os.walk(top):
            if FOLDER in folders:
                folders.remove(FOLDER)
                remove_if_present(os.path.join(parent, FOLDER))
