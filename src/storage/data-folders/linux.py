"""The system calls for mounts and namespaces that Python 3.10 lacks."""

import ctypes
import os
import re
import signal
import struct
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

# These numbers are the same on all architectures that have the calls.
OPEN_TREE, MOVE_MOUNT, MOUNT_SETATTR = 428, 429, 442
AT_FDCWD, AT_EMPTY_PATH, AT_RECURSIVE, OPEN_TREE_CLONE, MOVE_MOUNT_F_EMPTY_PATH = -100, 0x1000, 0x8000, 1, 4
# The first three are the same for mount(2) and mount_setattr(2).
RDONLY, NOSUID, NODEV, IDMAP, NOSYMFOLLOW = 1, 2, 4, 0x100000, 0x200000
MS_REMOUNT, MS_BIND, MS_REC, MS_PRIVATE, MS_SLAVE = 0x20, 0x1000, 0x4000, 1 << 18, 1 << 19
MNT_FORCE, MNT_DETACH, CLONE_NEWNS, CLONE_NEWUSER = 1, 2, 0x20000, 0x10000000
PR_SET_PDEATHSIG, PR_SET_NO_NEW_PRIVS = 1, 38

_libc = ctypes.CDLL(None, use_errno=True)


class Mount(NamedTuple):
    id: str
    parent_id: str
    device: str
    path: str
    type: str
    source: str


def mounts(process: str = "/proc/self") -> list[Mount]:
    def decode(field: bytes) -> str:
        return os.fsdecode(re.sub(rb"\\([0-7]{3})", lambda octal: bytes([int(octal[1], 8)]), field))

    rows = [line.split(b" ") for line in Path(process, "mountinfo").read_bytes().split(b"\n") if line]
    return [Mount(*map(decode, [*row[:3], row[4], *row[row.index(b"-") + 1 :][:2]])) for row in rows]


def call(function: str, *arguments: int | str | bytes) -> int:
    """Calls a function of the C library, and raises OSError if it fails."""
    result = getattr(_libc, function)(*(ctypes.c_long(each) if isinstance(each, int) else os.fsencode(each) for each in arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def clone(folder: int, flags: int, *, cleared: int = 0, namespace: int = 0) -> int:
    """Returns a detached copy of a folder's mounts. It is private, so no later mount or unmount passes between it and the original."""
    mount = call("syscall", OPEN_TREE, folder, "", OPEN_TREE_CLONE | AT_EMPTY_PATH | AT_RECURSIVE | os.O_CLOEXEC)
    attributes = struct.pack("=4Q", flags | NOSUID | NODEV, cleared, MS_PRIVATE, namespace)
    call("syscall", MOUNT_SETATTR, mount, "", AT_EMPTY_PATH | AT_RECURSIVE, attributes, len(attributes))
    return mount


def attach(mount: int, target: str) -> None:
    call("syscall", MOVE_MOUNT, mount, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH)
    os.close(mount)


def make_read_only(process: str, path: str) -> None:
    """Tries to make the mounts at and below `path` read-only in the mount namespace of a process."""
    if (child := os.fork()) == 0:
        try:
            mount = os.open(f"{process}/root{path}", os.O_PATH)
            call("setns", os.open(f"{process}/ns/mnt", os.O_RDONLY), CLONE_NEWNS)
            attributes = struct.pack("=4Q", RDONLY, 0, 0, 0)
            call("syscall", MOUNT_SETATTR, mount, "", AT_EMPTY_PATH | AT_RECURSIVE, attributes, len(attributes))
        finally:
            os._exit(0)
    # If SIGCHLD is ignored, this raises once the child has exited.
    with suppress(ChildProcessError):
        os.waitpid(child, 0)


def die_with_parent() -> None:
    call("prctl", PR_SET_PDEATHSIG, signal.SIGKILL)


def user_namespace(uid_map: str, gid_map: str) -> int:
    """Returns a descriptor of a new user namespace with these maps."""
    if (child := os.fork()) == 0:
        try:
            die_with_parent()
            call("unshare", CLONE_NEWUSER)
            signal.raise_signal(signal.SIGSTOP)
        finally:
            os._exit(1)
    if not os.WIFSTOPPED(os.waitpid(child, os.WUNTRACED)[1]):
        raise OSError(0, "this host allows no user namespaces")
    try:
        Path(f"/proc/{child}/uid_map").write_text(uid_map)
        Path(f"/proc/{child}/gid_map").write_text(gid_map)
        return os.open(f"/proc/{child}/ns/user", os.O_RDONLY)
    finally:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)
