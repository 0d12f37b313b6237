"""Keeps the packages from filling the container's disk, which would make the disk guard stop the installer."""

import os
import shutil
from contextlib import suppress
from pathlib import Path

from . import layout
from .errors import DoesNotFit

MIB = 1 << 20
# The daemon's disk guard records its threshold here. A local cluster's guard uses the default: src/domain/containers/disk-guard.ts.
_THRESHOLD = f"{layout.ROOT}/run/regent/min-free-disk"
_DEFAULT_THRESHOLD_BYTES = 1024 * MIB
# Covers what an installer writes between two checks.
_MARGIN_BYTES = 256 * MIB
# Smaller writes are always allowed, so that an uninstall reaches a container whose disk is full.
SMALL_BYTES = 8 * MIB


def free_bytes() -> int:
    return shutil.disk_usage(layout.LOCAL).free


def threshold_bytes() -> int:
    """Returns the free space below which the disk guard acts, or 0 if it is off."""
    return int(layout.read(_THRESHOLD).strip() or _DEFAULT_THRESHOLD_BYTES)


def reserve_bytes() -> int:
    return threshold_bytes() + _MARGIN_BYTES


def require(size: int, keep_cache: str = "") -> None:
    """Frees the caches if `size` bytes do not fit above the reserve, and raises DoesNotFit if that is not enough."""
    needed = reserve_bytes() + size
    if free_bytes() < needed:
        free_caches(keep_cache)
        if (free := free_bytes()) < needed:
            raise DoesNotFit(
                f"the packages do not fit on this container's disk: {free // MIB} MiB are free, but {needed // MIB} MiB are needed,"
                f" including a reserve of {reserve_bytes() // MIB} MiB. Free some space, or uninstall packages"
            )


class Meter:
    """Checks the reserve during a long write, because other containers may use the same disk."""

    def __init__(self) -> None:
        self._unchecked = 0

    def __call__(self, size: int) -> None:
        self._unchecked += size
        if self._unchecked > SMALL_BYTES:
            self._unchecked = 0
            require(0)


def free_caches(keep: str = "") -> None:
    """Deletes the caches except `keep`, and the bytecode. Links are kept, because they lead to downloads on the share."""
    cache = Path(layout.CACHE)
    with suppress(OSError):
        for path in [] if cache.is_symlink() else list(cache.iterdir()):
            if path.name != keep and not path.is_symlink():
                remove(path)
    for folder, folders, _ in os.walk(layout.VENV):
        if "__pycache__" in folders:
            folders.remove("__pycache__")
            remove(Path(folder, "__pycache__"))


def remove(path: Path) -> None:
    if path.is_symlink() or not path.is_dir():
        path.unlink(missing_ok=True)
    else:
        shutil.rmtree(path, ignore_errors=True)


def used_bytes(folder: str) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(OSError):
                total += os.lstat(f"{parent}/{name}").st_blocks * 512
    return total
