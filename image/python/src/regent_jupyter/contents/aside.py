"""Visible copies of replaced content that the history cannot hold."""

import errno
import filecmp
import itertools
import os
from collections.abc import Callable, Iterable
from contextlib import suppress

from .access import Access, grant
from .atomic import Previous, refuse_existing, replacement_file
from .staging import staged_path
from .stream import write_pieces
from .tree_copy import copy_entry
from .trees import rename_new, status_of

MAX_STEM_BYTES = 200
MAX_EXTENSION_BYTES = 20


def restore_file(
    root: str, path: str, pieces: Iterable[bytes], keep: Callable[[], bool] | None, access: Access | None, modified_s: float | None
) -> str | None:
    """
    Writes earlier content to `path`. Unless `keep` secures the content that this replaces, it is set aside, and the copy's path is
    returned. Without `keep`, the name must be free.
    """
    copy = None

    def secure(previous: Previous) -> bool:
        nonlocal copy
        if keep is None:
            return refuse_existing(previous)
        if copy:
            # Another program has changed the file while it was copied.
            os.unlink(os.path.join(root, copy))
            copy = None
        if not (keep() or _has_same_content(previous.file, file.name)):
            copy = set_aside(root, path, previous, "-before-restore")
        return False

    try:
        with replacement_file(os.path.join(root, path), access=access, keep=secure) as file:
            write_pieces(file.fileno(), pieces)
            if modified_s is not None:
                os.utime(file.fileno(), (modified_s, modified_s))
    except OSError as error:
        with suppress(OSError):
            if copy and (error.errno == errno.EBUSY or _has_same_content(os.path.join(root, copy), os.path.join(root, path))):
                os.unlink(os.path.join(root, copy))
        raise
    return copy


def set_aside(root: str, path: str, previous: Previous, suffix: str) -> str:
    """Copies a file to a free name in the nearest writable folder, and returns that path. Raises OSError if there can be no copy."""
    folder = os.path.dirname(path)
    while folder and not os.access(os.path.join(root, folder), os.W_OK):
        folder = os.path.dirname(folder)
    # Users who cannot enter the file's own folder may be able to enter another one.
    is_beside = os.path.samefile(os.path.join(root, folder), os.path.dirname(previous.file))
    with staged_path(os.path.join(root, folder, "copy")) as staged:
        if is_beside and previous.can_link:
            # A link needs no space, but not every file system has them.
            with suppress(OSError):
                os.link(previous.file, staged)
        if not status_of(staged):
            copy_entry(previous.file, staged, previous.status, lambda file, _: grant(file, previous.access if is_beside else Access(0o600)))
        copy = _free_name(root, folder, os.path.basename(path), suffix)
        rename_new(staged, os.path.join(root, copy))
    return copy


def _has_same_content(one: str, other: str) -> bool:
    filecmp.clear_cache()
    return filecmp.cmp(one, other, shallow=False)


def _free_name(root: str, folder: str, name: str, suffix: str) -> str:
    stem, extension = os.path.splitext(name)
    if len(os.fsencode(extension)) > MAX_EXTENSION_BYTES:
        stem, extension = name, ""
    while len(os.fsencode(stem)) > MAX_STEM_BYTES:
        stem = stem[:-1]
    paths = (os.path.join(folder, f"{stem}{suffix}{f'-{k}' if k > 1 else ''}{extension}") for k in itertools.count(1))
    return next(path for path in paths if not status_of(os.path.join(root, path)))
