"""A visible copy of a file that a restore replaces, for when the history cannot hold it."""

import itertools
import os
import shutil

from regent_jupyter.contents.atomic import staged_path, writable_target

from .files import status_of

SUFFIX = "-before-restore"
MAX_STEM_BYTES, MAX_EXTENSION_BYTES = 200, 20


def set_aside(root: str, path: str) -> str:
    """Returns the copy's path, which is in the nearest writable folder. Raises OSError if there can be no copy."""
    folder = os.path.dirname(path)
    while folder and not os.access(os.path.join(root, folder), os.W_OK):
        folder = os.path.dirname(folder)
    source = writable_target(os.path.join(root, path))
    with staged_path(os.path.join(root, folder, "copy")) as staged:
        if not _link(source, staged):
            shutil.copy2(source, staged)
            with open(staged, "rb") as file:
                os.fsync(file.fileno())
        copy = _free_name(root, folder, os.path.basename(path))
        os.rename(staged, os.path.join(root, copy))
    return copy


def _link(source: str, link: str) -> bool:
    """A link needs no space, but it is a copy only if a rename replaces the source. Otherwise the restore writes in place."""
    if os.stat(source).st_uid != os.geteuid() or not os.access(os.path.dirname(source), os.W_OK):
        return False
    try:
        os.link(source, link)
    except OSError:
        return False
    return True


def _free_name(root: str, folder: str, name: str) -> str:
    stem, extension = os.path.splitext(name)
    if len(os.fsencode(extension)) > MAX_EXTENSION_BYTES:
        stem, extension = name, ""
    while len(os.fsencode(stem)) > MAX_STEM_BYTES:
        stem = stem[:-1]
    paths = (os.path.join(folder, f"{stem}{SUFFIX}{f'-{k}' if k > 1 else ''}{extension}") for k in itertools.count(1))
    return next(path for path in paths if not status_of(os.path.join(root, path)))
