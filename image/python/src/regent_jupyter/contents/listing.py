"""
Listings and file models for Jupyter's contents API, with one lookup per entry. Jupyter itself resolves each entry's full path about ten
times, and on the share every component of a path is a request to its client.
"""

import ctypes
import errno
import fnmatch
import mimetypes
import os
import re
import stat
import struct
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from itertools import batched
from typing import Any, NamedTuple

from regent_jupyter.container.share import is_outage

Model = dict[str, Any]

# Lookups mostly wait for the network.
_THREADS = 8
_BATCH = 64

# A listing, or an uncached lookup, has just fetched the attributes, so statx(2) need not fetch them again.
_AT_SYMLINK_NOFOLLOW, _AT_STATX_DONT_SYNC, _STATX_BASIC_STATS = 0x100, 0x4000, 0x7FF
_AT_FDCWD = -100
# From struct statx: uid, gid, mode, size, ctime, mtime.
_STATX = struct.Struct("=20xIIH10xQ48xqI4xqI4x128x")
_libc = ctypes.CDLL(None, use_errno=True)


class _Attributes(NamedTuple):
    uid: int
    gid: int
    mode: int
    size: int
    ctime: int
    ctime_ns: int
    mtime: int
    mtime_ns: int


def list_folder(os_path: str, path: str, allow_hidden: bool, hide_globs: Sequence[str]) -> tuple[list[Model], list[str]]:
    """Returns the models of the files and folders, and the API paths of the symbolic links, which the caller resolves."""
    unlisted = re.compile("|".join(map(fnmatch.translate, [*hide_globs, *([] if allow_hidden else [".*"])])) or "(?!)")
    folder = os.open(os_path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        names = [name for name in os.listdir(folder) if not unlisted.match(name)]
        with ThreadPoolExecutor(_THREADS) as pool:
            batches = list(pool.map(lambda batch: [(name, _look_up(folder, name)) for name in batch], batched(names, _BATCH, strict=False)))
    finally:
        os.close(folder)

    user = os.geteuid()

    def permits(name: str, found: _Attributes, permissions: int) -> bool:
        # An ACL does not apply to the owner, so the mode decides without a lookup.
        return found.mode >> 6 & permissions == permissions if found.uid == user else os.access(os.path.join(os_path, name), permissions)

    models: list[Model] = []
    links: list[str] = []
    for name, found in (entry for batch in batches for entry in batch):
        if found is None:
            continue
        entry_path = f"{path}/{name}".strip("/")
        if stat.S_ISLNK(found.mode):
            links.append(entry_path)
        # Jupyter counts a folder that it cannot enter as hidden.
        elif stat.S_ISREG(found.mode) or (stat.S_ISDIR(found.mode) and (allow_hidden or permits(name, found, os.R_OK | os.X_OK))):
            models.append(_model(name, entry_path, found, permits(name, found, os.W_OK)))
    return models, links


def describe_file(os_path: str, path: str) -> Model | None:
    """The model without content of a regular file, or None for anything else."""
    if (found := _look_up(_AT_FDCWD, os_path)) is None or not stat.S_ISREG(found.mode):
        return None
    return _model(path.rpartition("/")[2], path, found, os.access(os_path, os.W_OK))


def _look_up(folder: int, name: str) -> _Attributes | None:
    """Returns the attributes of a folder's entry, or None if it is gone or unreadable."""
    result = ctypes.create_string_buffer(_STATX.size)
    if _libc.statx(folder, os.fsencode(name), _AT_SYMLINK_NOFOLLOW | _AT_STATX_DONT_SYNC, _STATX_BASIC_STATS, result) == 0:
        return _Attributes(*_STATX.unpack(result))
    # A listing that silently lacks files is worse than an error. These two codes can concern a single entry.
    error = OSError(code := ctypes.get_errno(), os.strerror(code), name)
    if code not in (errno.EIO, errno.ESTALE) and is_outage(error):
        raise error
    return None


def _model(name: str, path: str, found: _Attributes, is_writable: bool) -> Model:
    kind = "directory" if stat.S_ISDIR(found.mode) else "notebook" if name.endswith(".ipynb") else "file"
    return {
        **dict.fromkeys(("content", "format", "hash", "hash_algorithm")),
        "name": name,
        "path": path,
        "type": kind,
        "mimetype": mimetypes.guess_file_type(name)[0] if kind == "file" else None,
        "size": None if kind == "directory" else found.size,
        "writable": is_writable,
        "created": _time(found.ctime, found.ctime_ns),
        "last_modified": _time(found.mtime, found.mtime_ns),
    }


def _time(seconds: int, nanoseconds: int) -> datetime:
    try:
        return datetime.fromtimestamp(seconds + nanoseconds * 1e-9, UTC)
    except (ValueError, OverflowError, OSError):
        return datetime.fromtimestamp(0, UTC)
