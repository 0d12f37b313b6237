"""Resolves and looks up the paths of the contents API. Failures are HTTP errors."""

import os
import stat
from contextlib import suppress

from jupyter_server.utils import ApiPath, to_os_path
from tornado.web import HTTPError

from regent_jupyter.container.share import is_outage

UNAVAILABLE = "The shared storage is unavailable"


def os_path_of(root: str, path: str) -> str:
    """Converts an API path to a path in the root folder. Unlike Jupyter's method, it needs no lookup to check the encoding."""
    os_path = to_os_path(ApiPath(path), root)
    with suppress(UnicodeError):
        if b"\0" not in os.fsencode(os_path) and os.path.commonpath([root, os_path]) == os.path.normpath(root):
            return os_path
    raise HTTPError(404, f"{path!r} is not a path in the root folder")


def size_of(os_path: str) -> int:
    """Returns the size of a regular file, and otherwise 0."""
    status = _status_of(os_path)
    return status.st_size if status and stat.S_ISREG(status.st_mode) else 0


def mode_of(os_path: str, follow_symlinks: bool = True) -> int:
    return status.st_mode if (status := _status_of(os_path, follow_symlinks)) else 0


def _status_of(os_path: str, follow_symlinks: bool = True) -> os.stat_result | None:
    """
    Returns a file's status, or None if it is missing. Raises HTTPError if the share fails, because Jupyter would take the file for missing
    and overwrite it.
    """
    try:
        return os.stat(os_path, follow_symlinks=follow_symlinks)
    except (OSError, ValueError) as error:
        if is_outage(error):
            raise HTTPError(500, UNAVAILABLE) from error
        return None
