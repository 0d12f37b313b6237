"""Mounts and probes one data folder, in a process of its own. Any access to the folder can block for ever, and even outlast SIGKILL."""

import errno
import os
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import linux
from views import Folder, exposes_socket, mount_view

PROBE_INTERVAL_S, STALLED_S = 1, 5
NETWORK_TYPES = ("nfs", "nfs4", "cifs", "smb3")
STALLED = "is slow: a request has not been answered"


class UnavailableError(Exception):
    """The message completes a sentence about the folder."""


def mounts_of(folder: Folder) -> list[linux.Mount]:
    """Returns the folder's own mount and those inside it."""
    found = (mount for mount in linux.mounts() if mount.path == folder["mountPoint"] or mount.path.startswith(f"{folder['path']}/"))
    return [mount for mount in found if mount.type != "autofs"]


def _submounts(folder: Folder) -> tuple[dict[str, linux.Mount], set[str]]:
    """Returns the mounts inside the folder by path, and the paths of the automatic ones. Raises if the folder's own mount is missing."""
    mounts = mounts_of(folder)
    by_id, by_path = {mount.id: mount for mount in mounts}, {mount.path: mount for mount in mounts}
    if by_path.pop(folder["mountPoint"], None) is None:
        raise UnavailableError(f'is on the file system at "{folder["mountPoint"]}", which is not mounted')
    return by_path, {path for path, mount in by_path.items() if _is_automatic(mount, by_id.get(mount.parent_id))}


def _is_automatic(mount: linux.Mount, parent: linux.Mount | None) -> bool:
    """Whether the kernel mounts this on access: a ZFS snapshot, or a further file system within a server's export."""
    if "/.zfs/" in mount.path:
        return True
    if parent is not None and mount.type == parent.type and mount.type in NETWORK_TYPES:
        return Path(mount.source) == Path(parent.source, os.path.relpath(mount.path, parent.path))
    return False


def _describe(changed: set[str]) -> str:
    return f'has gained or lost the mount "{min(changed)}" since the setting was last applied' if changed else ""


def _waiting_threads(pid: int) -> set[str]:
    """Describes each thread of a relay that waits for the folder. A description stays the same until that thread runs again."""
    waiting: set[str] = set()
    for thread in os.listdir(f"/proc/{pid}/task"):
        with suppress(OSError, IndexError):
            task = Path(f"/proc/{pid}/task/{thread}")
            argument = task / "fd" / str(int((task / "syscall").read_text().split()[1], 16))
            if thread != str(pid) and not (argument.is_symlink() and os.readlink(argument) == "/dev/fuse"):
                waiting.add(thread + (task / "status").read_text().partition("voluntary_ctxt_switches")[2])
    return waiting


def _probe(path: str) -> os.stat_result:
    """Returns the status of a folder. Unlike stat, statfs is not answered from the kernel's cache."""
    try:
        os.statvfs(path)
    except OSError as error:
        if error.errno not in (errno.ENOSYS, errno.EOPNOTSUPP):
            raise
    return os.stat(path)


def serve(folder: Folder, target: str) -> Iterator[str]:
    """Mounts the folder, and yields a warning or "" after each probe. Raises UnavailableError or OSError when the view must be removed."""
    source = os.open(folder["path"], os.O_PATH | os.O_DIRECTORY)
    status = _probe(f"/proc/self/fd/{source}")
    for submount in folder["submounts"]:
        # This triggers an automount.
        os.path.exists(f"{submount}/.")
    checked = set(folder["submounts"])
    shown, automatic = _submounts(folder)
    omitted = checked - shown.keys()
    # A network mount needs no check, because it cannot be a system folder of this host.
    gained = {path for path, mount in shown.items() if mount.type not in NETWORK_TYPES} - automatic - checked
    # A new mount is unchecked, and writes to a missing one would go to the disk below it.
    if gained or (omitted and folder["isWritable"]):
        raise UnavailableError(_describe(gained | omitted))
    if (os.readlink(f"/proc/self/fd/{source}"), status.st_uid) != (folder["path"], folder["owner"]):
        raise UnavailableError("has another owner, or leads to another folder; to accept that, remove it from the setting and add it again")
    relay = mount_view(folder, source, [mount.type for mount in mounts_of(folder)], target)
    # The descriptor would keep the operator from unmounting the folder.
    os.close(source)
    device = os.stat(target).st_dev
    waiting: dict[str, float] = {}
    while True:
        if relay is None and exposes_socket(folder):
            raise UnavailableError("has gained a socket, and is being mounted again")
        present, automatic = _submounts(folder)
        # The view does not follow the host's mounts, so it shows whatever was at these paths before.
        gained = {path for path, mount in present.items() if path not in shown or shown[path].device != mount.device}
        lost = checked - present.keys()
        try:
            if gained & checked or not os.path.samestat(status, _probe(folder["path"])) or _probe(target).st_dev != device:
                raise UnavailableError("was replaced, or its mounts have changed")
        except OSError as error:
            # A network file system may be reconnecting. Without reports, it counts as unresponsive.
            if error.errno not in (errno.EIO, errno.ETIMEDOUT, errno.EHOSTDOWN, errno.EAGAIN):
                raise
            time.sleep(PROBE_INTERVAL_S)
            continue
        now = time.monotonic()
        waiting = {thread: waiting.get(thread, now) for thread in (_waiting_threads(relay.pid) if relay else ())}
        yield STALLED if now - min(waiting.values(), default=now) > STALLED_S else _describe((gained - automatic) | lost)
        time.sleep(PROBE_INTERVAL_S)
