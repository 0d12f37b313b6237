"""
mount_folder.py FOLDER DEVICE:INODE UID GID [TARGET…]: mounts a user's folder on each target, so that UID and GID appear as the containers'
user. Without a target, it only checks that the kernel can do so.

mount(8) can map ids only from util-linux 2.39 on, and would resolve the path again after it has been checked.
"""

import ctypes
import os
import struct
import sys

CONTAINER_ID = 1000
ID_COUNT = 2**32 - 1
# These numbers are the same on all architectures that have the calls.
OPEN_TREE, MOVE_MOUNT, MOUNT_SETATTR = 428, 429, 442
AT_FDCWD, AT_EMPTY_PATH, OPEN_TREE_CLONE, MOVE_MOUNT_F_EMPTY_PATH = -100, 0x1000, 1, 4
MOUNT_ATTR_NOSUID, MOUNT_ATTR_NODEV, MOUNT_ATTR_IDMAP = 0x2, 0x4, 0x100000
MS_PRIVATE, CLONE_NEWUSER = 1 << 18, 0x10000000

libc = ctypes.CDLL(None, use_errno=True)


def syscall(*arguments: int | bytes) -> int:
    result = libc.syscall(*(ctypes.c_long(each) if isinstance(each, int) else each for each in arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def swapping(host_id: int) -> str:
    """An id map that swaps two ids. It covers all others too, because not even root can back up a file of an unmapped owner."""
    low, high = sorted((host_id, CONTAINER_ID))
    if low == high:
        return f"0 0 {ID_COUNT}\n"
    ranges = ((0, 0, low), (low, high, 1), (low + 1, low + 1, high - low - 1), (high, low, 1), (high + 1, high + 1, ID_COUNT - high - 1))
    return "".join(f"{on_disk} {shown} {count}\n" for on_disk, shown, count in ranges if count > 0)


def open_user_namespace(uid: int, gid: int) -> int:
    """The namespace only carries the maps. Its one process exits when this one does."""
    (status, report), (hold, release) = os.pipe(), os.pipe()
    if (child := os.fork()) == 0:
        os.close(release)
        os.write(report, bytes([ctypes.get_errno() if libc.unshare(CLONE_NEWUSER) else 0]))
        os.read(hold, 1)
        os._exit(0)
    if code := os.read(status, 1)[0]:
        raise OSError(code, f"cannot create a user namespace: {os.strerror(code)}")
    for name, host_id in (("uid_map", uid), ("gid_map", gid)):
        with open(f"/proc/{child}/{name}", "w") as file:
            file.write(swapping(host_id))
    return os.open(f"/proc/{child}/ns/user", os.O_RDONLY)


def detached_mount(folder: int, namespace: int | None) -> int:
    """It has no submounts and is private, so that no later mount or unmount passes between it and the user's own mount."""
    mount = syscall(OPEN_TREE, folder, b"", OPEN_TREE_CLONE | AT_EMPTY_PATH)
    flags = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | (0 if namespace is None else MOUNT_ATTR_IDMAP)
    attributes = struct.pack("=4Q", flags, 0, MS_PRIVATE, namespace or 0)
    syscall(MOUNT_SETATTR, mount, b"", AT_EMPTY_PATH, attributes, len(attributes))
    return mount


def main() -> None:
    path, identity, uid, gid, *targets = sys.argv[1:]
    folder = os.open(path, os.O_PATH | os.O_DIRECTORY)
    status = os.fstat(folder)
    if (f"{status.st_dev}:{status.st_ino}", status.st_uid) != (identity, int(uid)):
        sys.exit("it has been replaced, or has another owner")
    namespace = None if int(uid) == int(gid) == CONTAINER_ID else open_user_namespace(int(uid), int(gid))
    if not targets:
        detached_mount(folder, namespace)
    for target in targets:
        syscall(MOVE_MOUNT, detached_mount(folder, namespace), b"", AT_FDCWD, os.fsencode(target), MOVE_MOUNT_F_EMPTY_PATH)


if __name__ == "__main__":
    try:
        main()
    except OSError as error:
        sys.exit(error.strerror)
