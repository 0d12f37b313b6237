"""
Mounts the containers' view of a data folder. A plain bind mount would give them the host's uid 1000, and every socket in the folder.

A folder on a local disk gets an idmapped mount, which shares the host's locks and page cache. It maps only the folder's account, because a
container's root can read and change the files of every mapped id, and create setuid programs for it. The kernel refuses to change or delete
a file that has an unmapped id, so this suits a writable folder only if it is private to that account.

Any other folder gets a relay: bindfs, which runs as the folder's account. Aborting a relay frees the processes that wait for a hung file
system. A socket in a relay is a different inode, without a listener, so a writable folder also gets one if the host has a socket in it.
"""

import grp
import os
import pwd
import re
import resource
import shutil
import stat
import subprocess
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import Any

import linux
import locks

# A DataFolder of folder.ts.
Folder = dict[str, Any]

CONTAINER_ID, ANONYMOUS_ID, ID_COUNT = 1000, 65534, 2**32 - 1
LOCAL_TYPES = re.compile("ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|tmpfs|squashfs|erofs|vfat|exfat")
RELAY_TYPE = "fuse.regent-data"
# An unprivileged libfuse asks fusermount for its connection. This one passes on its standard input, which is already mounted.
FUSERMOUNT = """#!/usr/bin/python3 -IS
import os, socket
socket.send_fds(socket.socket(fileno=int(os.environ["_FUSE_COMMFD"])), [b"0"], [0])
"""


def mount_view(folder: Folder, source: int, types: list[str], target: str) -> subprocess.Popen[bytes] | None:
    """Mounts `source`, which has these types of file systems, on `target`. Returns the relay, if it needs one."""
    if all(map(LOCAL_TYPES.fullmatch, types)) and not exposes_socket(folder):
        # Which file systems have idmapped mounts depends on the kernel.
        with suppress(OSError):
            if not folder["isWritable"] or all(_is_private(folder, path) for path in (folder["path"], *folder["submounts"])):
                return _mount_idmapped(folder, source, target)
    return _mount_relay(folder, source, target)


def _is_private(folder: Folder, path: str) -> bool:
    """Returns whether only the folder's account creates files at this path, and gives them both of its ids."""
    status = os.stat(path)
    has_acl = any(name.startswith("system.posix_acl_") for name in os.listxattr(path))
    if (status.st_uid, status.st_gid) != (folder["uid"], folder["gid"]) or status.st_mode & stat.S_IWOTH or has_acl:
        return False
    try:
        user, group = pwd.getpwuid(status.st_uid), grp.getgrgid(status.st_gid)
    except KeyError:
        keeps_group, is_personal_group = True, status.st_uid == status.st_gid
    else:
        keeps_group = user.pw_gid == status.st_gid or bool(status.st_mode & stat.S_ISGID)
        is_personal_group = group.gr_name == user.pw_name and set(group.gr_mem) <= {user.pw_name}
    return keeps_group and (is_personal_group or not status.st_mode & stat.S_IWGRP)


def exposes_socket(folder: Folder) -> bool:
    """Returns whether an idmapped mount would let containers connect to a socket that a program of the host has bound in the folder."""
    if not folder["isWritable"]:
        return False
    sockets = os.fsdecode(Path("/proc/net/unix").read_bytes())
    return any(f" {path}/" in sockets for path in (folder["path"], folder["given"]))


def _mount_idmapped(folder: Folder, source: int, target: str) -> None:
    if folder["isWritable"]:
        namespace = linux.user_namespace(f"{folder['uid']} {CONTAINER_ID} 1", f"{folder['gid']} {CONTAINER_ID} 1")
        return linux.attach(linux.clone(source, linux.IDMAP, namespace=namespace), target)
    # This maps the user or the group, but never both: the kernel refuses to connect to a socket that has an unmapped id.
    unused = f"{ID_COUNT - 1} {ID_COUNT - 1} 1"
    is_group = folder["uid"] == ANONYMOUS_ID
    maps = (unused, f"{folder['gid']} {CONTAINER_ID} 1") if is_group else (f"{folder['uid']} {CONTAINER_ID} 1", unused)
    linux.attach(linux.clone(source, linux.RDONLY | linux.IDMAP, namespace=linux.user_namespace(*maps)), target)


def _swapping_map(own: int) -> str:
    """Returns a map of all ids, in which `own` and the containers' id change places."""
    swapped = {own: CONTAINER_ID, CONTAINER_ID: own}
    starts = sorted({0, own, own + 1, CONTAINER_ID, CONTAINER_ID + 1, ID_COUNT})
    return "".join(f"{start} {swapped.get(start, start)} {end - start}\n" for start, end in pairwise(starts))


def _mount_relay(folder: Folder, source: int, target: str) -> subprocess.Popen[bytes]:
    if (bindfs := shutil.which("bindfs")) is None:
        raise OSError(0, "the package bindfs is not installed")
    is_libfuse_2 = b" 2." in subprocess.check_output([bindfs, "--fuse-version"])
    read_only = 0 if folder["isWritable"] else linux.RDONLY
    # bindfs works with paths, so it would leave the folder if a subfolder were replaced by a link.
    tree = linux.clone(source, read_only | linux.NOSYMFOLLOW)
    namespace = linux.user_namespace(_swapping_map(folder["uid"]), _swapping_map(folder["gid"]))
    arguments = ["-f", "--multithreaded", "-oauto_cache" + (",big_writes" if is_libfuse_2 else "")]
    if not read_only:
        # A program that has got a lock must read what its last holder has written.
        arguments += ["--enable-lock-forwarding", "-oattr_timeout=0"]
    with open("/dev/fuse", "r+b", buffering=0) as connection:
        # The host checks every access of bindfs. Only with a second check by mode can access(2) tell whether a file is writable.
        options = f"fd={connection.fileno()},rootmode=40000,user_id=0,group_id=0,allow_other{'' if read_only else ',default_permissions'}"
        linux.call("mount", "regent", target, RELAY_TYPE, read_only | linux.NOSUID | linux.NODEV, options)
        return subprocess.Popen(
            [bindfs, *arguments, "/dev/source", "/dev/unused"],
            stdin=connection,
            env={"PATH": "/dev"},
            preexec_fn=lambda: _confine_relay(tree, namespace),
        )


def _confine_relay(tree: int, namespace: int) -> None:
    """Gives this process a private /dev with what bindfs needs, and the ids of the folder's account without any privilege."""
    linux.call("unshare", linux.CLONE_NEWNS)
    linux.call("mount", 0, "/", 0, linux.MS_REC | linux.MS_SLAVE, 0)
    linux.call("mount", "regent", "/dev", "tmpfs", 0, "mode=755,size=64k")
    os.umask(0)
    for name in ("source", "unused"):
        os.mkdir(f"/dev/{name}", 0o755)
    for name in ("fuse", "null"):
        Path("/dev", name).touch()
    for name in ("fusermount", "fusermount3"):
        Path("/dev", name).write_text(FUSERMOUNT)
        Path("/dev", name).chmod(0o755)
        # libfuse searches the PATH only if it cannot execute the installed program.
        if installed := shutil.which(name):
            linux.call("mount", "/dev/null", installed, 0, linux.MS_BIND, 0)
    linux.attach(tree, "/dev/source")
    # It holds a descriptor for each file that any container has open.
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    linux.call("setns", namespace, linux.CLONE_NEWUSER)
    os.setgroups([])
    os.setgid(CONTAINER_ID)
    os.setuid(CONTAINER_ID)
    linux.call("prctl", linux.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    locks.refuse_unsupported()
    linux.die_with_parent()


def revoke_writes(tree: str, path: str) -> None:
    """
    Makes each direct view of the folder at `path` read-only, because a process that is in it keeps it after the unmount. Every mount
    namespace has its own copy. The kernel refuses this for a copy in which a file is open for writing.
    """
    top = os.stat(tree)
    visited: set[str] = set()
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (namespace := os.readlink(process / "ns/mnt")) in visited:
                continue
            mounts = {mount.id: mount for mount in linux.mounts(str(process))}
            for view in mounts.values():
                root = mounts.get(view.parent_id)
                if root is None or view.path != root.path + path or not LOCAL_TYPES.fullmatch(view.type):
                    continue
                # Another cluster may show the same folder.
                if root.path.endswith("/data") and os.path.samestat(top, os.stat(f"{process}/root{root.path}")):
                    linux.make_read_only(str(process), view.path)
                    visited.add(namespace)


def unmount_views(top: str) -> None:
    """Detaches everything at and below `top`. Only relays are forced, because forcing a copy of a user's mount would abort the original."""
    for mount in sorted(linux.mounts(), key=lambda mount: mount.path, reverse=True):
        if Path(mount.path).is_relative_to(top):
            # An earlier unmount may have propagated to this one.
            with suppress(OSError):
                linux.call("umount2", mount.path, linux.MNT_DETACH | (linux.MNT_FORCE if mount.type == RELAY_TYPE else 0))
