"""
mount_folder.py FOLDER DEVICE:INODE UID UID_MAP GID_MAP [TARGET…]: mounts the folder of the user UID on each target, with the id maps of
id-map.ts unless they are empty. Without a target, it only checks that the kernel can do so.

mount(8) can map ids only from util-linux 2.39 on, and would resolve the path again after it has been checked.
"""

import ctypes
import os
import struct
import sys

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


def open_user_namespace(uid_map: str, gid_map: str) -> int:
    """Returns a descriptor of a new user namespace, which only carries these maps. Its one process exits when this one does."""
    (status, report), (hold, release) = os.pipe(), os.pipe()
    if (child := os.fork()) == 0:
        os.close(release)
        os.write(report, bytes([ctypes.get_errno() if libc.unshare(CLONE_NEWUSER) else 0]))
        os.read(hold, 1)
        os._exit(0)
    if code := os.read(status, 1)[0]:
        raise OSError(code, f"cannot create a user namespace: {os.strerror(code)}")
    for name, id_map in (("uid_map", uid_map), ("gid_map", gid_map)):
        with open(f"/proc/{child}/{name}", "w") as file:
            file.write(id_map)
    return os.open(f"/proc/{child}/ns/user", os.O_RDONLY)


def detached_mount(folder: int, namespace: int | None) -> int:
    """
    Returns a descriptor of a detached mount of the folder. It has no submounts and is private, so that no later mount or unmount passes
    between it and the user's own mount.
    """
    mount = syscall(OPEN_TREE, folder, b"", OPEN_TREE_CLONE | AT_EMPTY_PATH)
    flags = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | (0 if namespace is None else MOUNT_ATTR_IDMAP)
    attributes = struct.pack("=4Q", flags, 0, MS_PRIVATE, namespace or 0)
    syscall(MOUNT_SETATTR, mount, b"", AT_EMPTY_PATH, attributes, len(attributes))
    return mount


def main() -> None:
    path, identity, uid, uid_map, gid_map, *targets = sys.argv[1:]
    folder = os.open(path, os.O_PATH | os.O_DIRECTORY)
    status = os.fstat(folder)
    if (f"{status.st_dev}:{status.st_ino}", status.st_uid) != (identity, int(uid)):
        sys.exit("it has been replaced, or has another owner")
    namespace = open_user_namespace(uid_map, gid_map) if uid_map else None
    if not targets:
        detached_mount(folder, namespace)
    for target in targets:
        syscall(MOVE_MOUNT, detached_mount(folder, namespace), b"", AT_FDCWD, os.fsencode(target), MOVE_MOUNT_F_EMPTY_PATH)


if __name__ == "__main__":
    try:
        main()
    except OSError as error:
        sys.exit(error.strerror)
