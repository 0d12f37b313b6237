"""Describes folders for comparisons, and gives files owners, groups and ACLs."""

import os
import stat
import struct
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from support.permissions import as_other_user, privileged

ME = os.geteuid()
MY_GROUP = os.getegid()
COLLEAGUE, GUEST, STRANGER = 41001, 41002, 41003
# Jupyter's user is a member of the first group only.
TEAM, OTHER_TEAM = 42001, 42002
NO_GROUP = 42003
USERS = {
    "colleague": (COLLEAGUE, NO_GROUP),
    "guest": (GUEST, NO_GROUP),
    "stranger": (STRANGER, NO_GROUP),
    "team": (STRANGER, TEAM),
    "other team": (STRANGER, OTHER_TEAM),
    "my group": (STRANGER, MY_GROUP),
}
ACL = "system.posix_acl_access"
DEFAULT_ACL = "system.posix_acl_default"


class Entry(NamedTuple):
    # A file's bytes, a link's target, or None for a folder.
    content: bytes | str | None
    mode: str
    uid: int
    gid: int
    attributes: dict[str, bytes]


def describe(root):
    """Returns the entries by relative path."""

    def entry(path):
        status = path.lstat()
        if path.is_symlink():
            return Entry(os.readlink(path), "", 0, 0, {})
        attributes = {name: os.getxattr(path, name) for name in os.listxattr(path) if not name.startswith("security.")}
        return Entry(path.read_bytes() if path.is_file() else None, stat.filemode(status.st_mode), status.st_uid, status.st_gid, attributes)

    with privileged():
        return {str(path.relative_to(root)): entry(path) for path in sorted(Path(root).rglob("*"))}


def who_may_use(path):
    """Asks the kernel which other users may read or write the file, whatever its folders allow. Without root, returns its mode and ACL."""
    if ME != 0:
        return os.stat(path).st_mode, ACL in os.listxattr(path) and os.getxattr(path, ACL)
    allowed = set()
    with privileged():
        descriptor = os.open(path, os.O_PATH)
    for name, (uid, gid) in USERS.items():
        with as_other_user(uid, gid):
            for action, bit in (("reads", os.R_OK), ("writes", os.W_OK)):
                if os.access(f"/proc/self/fd/{descriptor}", bit, effective_ids=True):
                    allowed.add(f"{name} {action}")
    os.close(descriptor)
    return allowed


def guest_acl(mode, permissions):
    """An ACL that equals the mode, and has an entry for GUEST."""
    group = mode >> 3 & 7
    entries = [(1, mode >> 6 & 7, -1), (2, permissions, GUEST), (4, group, -1), (16, group | permissions, -1), (32, mode & 7, -1)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


def set_access(path, mode, uid=ME, gid=MY_GROUP, guest=None):
    """`guest` are the permissions of an ACL entry, which a folder also passes on. Without root, the owner and group stay."""
    with privileged():
        if ME == 0:
            os.chown(path, uid, gid)
        names = (ACL, DEFAULT_ACL) if os.path.isdir(path) else (ACL,)
        for name in names:
            with suppress(OSError):
                os.removexattr(path, name)
        os.chmod(path, mode)
        for name in names if guest is not None else ():
            os.setxattr(path, name, guest_acl(mode, guest))
