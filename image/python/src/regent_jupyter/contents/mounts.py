"""Identifies the mount of a file. A rename or hard link cannot cross mounts, not even two bind mounts with the same st_dev."""

import os
from contextlib import suppress
from pathlib import Path

from regent_jupyter.container.stale_mount import MOUNTINFO, mount_id_of

# The device, and the mount's id if the device alone is ambiguous. Both count, because one mount of btrfs has a device per subvolume.
Mount = tuple[int, str | None]


def mount_of(path: str, device: int) -> Mount:
    """Returns the mount of `path`, which is on `device`. A device that is mounted once, as the share is, costs no lookup of the path."""
    if not (table := _table()) or len(_entries_of(device, table)) == 1:
        return device, None
    return device, mount_id_of(path)


def _table() -> list[bytes]:
    """Returns the lines of the mount table, or none without /proc."""
    with suppress(OSError):
        return Path(MOUNTINFO).read_bytes().split(b"\n")[:-1]
    return []


def _entries_of(device: int, table: list[bytes]) -> list[bytes]:
    number = f"{os.major(device)}:{os.minor(device)}".encode()
    return [entry for entry in table if entry.split(maxsplit=3)[2] == number]
