"""
Finds processes that still refer to a dead mount of the share. When the storage client restarts, the share is mounted again at the same
path, but working directories, open files and memory mappings stay on the old mount, where every access fails.

`main` prints one line for each such process of the calling user.
"""

import os
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from .share import DEAD_MOUNT, SHARE

DATA = "/mnt/regent/data/"
MOUNTINFO = "/proc/self/mountinfo"


class Mount(NamedTuple):
    id: str
    device: tuple[int, ...]
    path: str


class StaleProcess(NamedTuple):
    pid: int
    name: str
    cwd: str | None
    files: list[str]

    def describe(self) -> str:
        path = self.files[0] if self.files else self.cwd
        return f"process {self.pid} ({self.name!r}) lost access to {path!r} when the shared storage was remounted"


# Where each mount was last seen. A data folder's mount can die too, and must not be taken for the share.
_last_paths: dict[str, str] = {}


def mounts() -> list[Mount]:
    rows = [line.split() for line in Path(MOUNTINFO).read_text(errors="replace").splitlines()]
    _last_paths.update((row[0], row[4]) for row in rows)
    return [Mount(row[0], tuple(map(int, row[2].split(":"))), row[4]) for row in rows]


def stale_target(link: str, mounted: list[Mount]) -> str | None:
    """If a link in /proc points into a dead mount, returns the target's path on the current mount."""
    with suppress(OSError):
        descriptor = os.open(link, os.O_PATH)
        try:
            mount_id = _mount_id(descriptor)
            # A live mount is never accessed: it can block, or fail only until its servers are back.
            if mount_id not in {mount.id for mount in mounted} and not _last_paths.get(mount_id, "").startswith(DATA):
                os.fstatvfs(descriptor)
        except OSError as error:
            if error.errno in DEAD_MOUNT:
                # The kernel shows a path on a detached mount relative to the root of that mount.
                return SHARE + os.readlink(link).removesuffix(" (deleted)")
        finally:
            os.close(descriptor)
    return None


def remounted_data_path(link: str, mounted: list[Mount]) -> str | None:
    """If a link in /proc points into an earlier mount of a data folder, returns the target's path on the current one."""
    mount_id = mount_id_of(link)
    if not (top := _last_paths.get(mount_id, "")).startswith(DATA) or mount_id in {mount.id for mount in mounted}:
        return None
    return top.replace("\\040", " ") + os.readlink(link).removesuffix(" (deleted)")


def mount_id_of(path: str) -> str:
    descriptor = os.open(path, os.O_PATH)
    try:
        return _mount_id(descriptor)
    finally:
        os.close(descriptor)


def _mount_id(descriptor: int) -> str:
    info = Path(f"/proc/self/fdinfo/{descriptor}").read_text().split()
    return info[info.index("mnt_id:") + 1]


def _stale_mappings(pid: int, mounted: list[Mount]) -> list[str]:
    devices = {mount.device for mount in mounted}
    rows = [line.split(maxsplit=5) for line in os.fsdecode(Path(f"/proc/{pid}/maps").read_bytes()).splitlines()]
    paths = {
        row[5].removesuffix(" (deleted)")
        for row in rows
        if len(row) == 6 and row[5].startswith("/") and tuple(int(part, 16) for part in row[3].split(":")) not in devices
    }
    # Image layers and shared memory also have devices that are not mounted here.
    return sorted(SHARE + path for path in paths if not os.path.lexists(path) and os.path.isfile(SHARE + path))


def stale_processes() -> list[StaleProcess]:
    mounted = mounts()
    found: list[StaleProcess] = []
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        # The process may have exited, or belong to another user.
        with suppress(OSError):
            opened = [stale_target(f"/proc/{pid}/fd/{descriptor}", mounted) for descriptor in os.listdir(f"/proc/{pid}/fd")]
            files = [*filter(None, opened), *_stale_mappings(pid, mounted)]
            cwd = stale_target(f"/proc/{pid}/cwd", mounted)
            if files or cwd:
                found.append(StaleProcess(pid, Path(f"/proc/{pid}/comm").read_text(errors="replace").strip(), cwd, files))
    return found


def main() -> None:
    for process in stale_processes():
        print(process.describe())
