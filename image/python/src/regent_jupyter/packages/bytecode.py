"""
Keeps the bytecode of modules on the share in the container, because compiling is faster than writing there.

PYTHONPYCACHEPREFIX would also hide the bytecode that the image has.
"""

from __future__ import annotations

import _imp
import os
import sys
from importlib import machinery

from . import layout

# Importing `typing` would slow down the start of every Python.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, override
else:

    def override(method: Any) -> Any:
        return method


def _redirect(path: str) -> str:
    if not path.endswith(".pyc") or os.path.basename(os.path.dirname(path)) != "__pycache__":
        return path
    return f"{layout.CACHE}/regent-bytecode/{_imp.source_hash(0, os.fsencode(path)).hex()}"


class Loader(machinery.SourceFileLoader):
    @override
    def path_stats(self, path: str) -> dict[str, Any]:
        """Stricter than whole seconds, because deleting the folder no longer deletes its bytecode."""
        status = os.stat(path)
        return {"mtime": hash((status.st_ino, status.st_mtime_ns, status.st_ctime_ns)), "size": status.st_size}

    @override
    def get_data(self, path: str) -> bytes:
        return super().get_data(_redirect(os.fspath(path)))

    @override
    def set_data(self, path: str, data: Any, *, _mode: int = 0o666) -> None:
        super().set_data(_redirect(path), data, _mode=_mode)


_find_finder = machinery.FileFinder.path_hook(
    (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
    (Loader, machinery.SOURCE_SUFFIXES),
    (machinery.SourcelessFileLoader, machinery.BYTECODE_SUFFIXES),
)


def _path_hook(path: str) -> Any:
    try:
        is_shared = f"{os.path.abspath(path)}/".startswith(layout.SHARE_PATHS)
    except OSError:
        is_shared = False
    if not is_shared:
        raise ImportError(path=path)
    return _find_finder(path)


def install() -> None:
    sys.path_hooks.insert(0, _path_hook)
