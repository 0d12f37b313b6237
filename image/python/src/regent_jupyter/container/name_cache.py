"""
With `share-cache: 1s`, each server caches the share's names briefly. A cached name still opens a file that another host has renamed or
replaced, if that file lives on under another name, as a saved notebook does in the history. A file without any name left is never opened,
so a plain replacement by rename is visible at once.
"""

import os
from contextlib import suppress
from pathlib import Path

# Exceeds `nameCacheSeconds` in src/storage/gluster.ts by more than a tick of the kernel's clock.
EXPIRY_S = 0.17
MOUNTS = Path("/proc/self/mountinfo")


def is_enabled() -> bool:
    """Only that mount leaves permission checks to the GlusterFS client. The answer changes with a remount."""
    with suppress(OSError):
        return any(b" - fuse.glusterfs " in mount and b"default_permissions" not in mount for mount in MOUNTS.read_bytes().split(b"\n"))
    return False


def wait_s() -> float:
    """The time after which no host has a name in its cache that it looked up before now."""
    return EXPIRY_S if is_enabled() else 0


def refresh(path: str) -> None:
    """Looks up the last component again. The kernel does so for the name of a new link, before it refuses to link across mounts."""
    if is_enabled():
        with suppress(OSError):
            os.link("/", path)
