"""Finds the data folders, which the host mounts (src/storage/data-folders). Nothing here accesses one, so nothing hangs with it."""

import json
import os
from typing import NamedTuple

# Each folder is mounted below this one, at its real path on the host.
ROOT = "/mnt/regent/data"
# ROOT appears under this name in Jupyter's root, unless a file has that name.
LABEL = "Data folders"
# Marks a model of the contents API that belongs to a data folder.
FIELD = "regent_data"
NO_VERSIONS = "Files in a data folder have no versions or checkpoints"
MAX_LINKS = 40


class Folder(NamedTuple):
    given: str
    mount: str
    submounts: list[str]
    # Completes a sentence about the folder. Empty if it can be used.
    outage: str


def folders() -> list[Folder]:
    try:
        with open(f"{ROOT}/.folders.json", "rb") as file:
            states = json.load(file)
    except FileNotFoundError:
        return []
    found: list[Folder] = []
    for state in states:
        folder = state["folder"]
        outage = "" if state["isMounted"] and state["problem"] != "does not respond" else state["problem"] or "is not mounted yet"
        found.append(Folder(folder["given"], ROOT + folder["path"], [ROOT + path for path in folder["submounts"]], outage))
    return found


def is_within(path: str, top: str) -> bool:
    return f"{path}/".startswith(f"{top}/")


def locate(root: str, path: str, follows_last: bool = True) -> str | None:
    """Returns where below ROOT a path of Jupyter's API leads, through LABEL or through links. Returns None if it leads elsewhere."""
    if not os.path.exists(f"{ROOT}/.folders.json") or "\0" in path:
        return None
    names = os.path.normpath(path.strip("/")).split("/")
    if names[0] == "..":
        return None
    if names[0] == LABEL and not _may_exist(os.path.join(root, LABEL)):
        return os.path.join(ROOT, *names[1:])
    current = root
    links = 0
    while names and links < MAX_LINKS:
        current = os.path.normpath(os.path.join(current, names.pop(0)))
        if current == ROOT and is_within(found := os.path.normpath(os.path.join(ROOT, *names)), ROOT):
            return found
        if (names or follows_last) and not is_within(current, ROOT) and os.path.islink(current):
            target = os.readlink(current)
            current = "/" if target.startswith("/") else os.path.dirname(current)
            names[:0] = target.split("/")
            links += 1
    return None


def _may_exist(path: str) -> bool:
    """Returns False only if the path is known to be missing. A failure of the share must not redirect a save to a data folder."""
    try:
        os.lstat(path)
    except OSError as error:
        return not isinstance(error, FileNotFoundError)
    return True
