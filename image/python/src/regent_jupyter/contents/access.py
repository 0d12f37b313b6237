"""Reads and sets who may use a file: its owner, group, mode and POSIX ACLs."""

import errno
import os
import stat
import struct
from collections.abc import Generator
from contextlib import contextmanager, suppress
from functools import reduce
from operator import and_, or_
from typing import NamedTuple

ACL = "system.posix_acl_access"
DEFAULT_ACL = "system.posix_acl_default"
# A copy in the history has the access of its original in this attribute, because the share can give it neither that owner nor an ACL.
RECORD = "user.regent.access"

# An ACL attribute is a header, followed by entries of tag, permissions and id, sorted by tag and id.
_HEADER = struct.pack("<I", 2)
_ENTRY = struct.Struct("<HHI")
_OWNER, _USER, _OWNING_GROUP, _GROUP, _MASK, _OTHER = 1, 2, 4, 8, 16, 32
_NO_ID = 2**32 - 1

# A path or a descriptor.
File = str | int


class Access(NamedTuple):
    mode: int
    # -1 if unknown.
    uid: int = -1
    gid: int = -1
    acl: bytes = b""
    default_acl: bytes = b""

    def encode(self) -> str:
        return f"{self.mode:o}:{self.uid}:{self.gid}:{self.acl.hex()}:{self.default_acl.hex()}"


def decode(text: str) -> Access:
    """Reverses `Access.encode`. Raises ValueError."""
    mode, uid, gid, acl, default_acl = text.split(":")
    return Access(int(mode, 8), int(uid), int(gid), bytes.fromhex(acl), bytes.fromhex(default_acl))


def attributes_of(file: File) -> dict[str, bytes]:
    """Reads the ACLs and the user's extended attributes."""
    attributes: dict[str, bytes] = {}
    with _unless_refused():
        for name in os.listxattr(file):
            if name.startswith("user.") or name in (ACL, DEFAULT_ACL):
                with _unless_refused():
                    attributes[name] = os.getxattr(file, name)
    return attributes


def set_user_attributes(file: File, attributes: dict[str, bytes]) -> None:
    for name in attributes.keys() - {ACL, DEFAULT_ACL, RECORD}:
        with _unless_refused():
            os.setxattr(file, name, attributes[name])


def access_from(status: os.stat_result, attributes: dict[str, bytes]) -> Access:
    return Access(stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid, attributes.get(ACL, b""), attributes.get(DEFAULT_ACL, b""))


def access_of(file: File) -> Access:
    return access_from(os.stat(file), attributes_of(file))


def recorded_access(status: os.stat_result, attributes: dict[str, bytes]) -> Access:
    """Returns what `record` stored on a copy, or else the file's own access. A record is void after a chmod, or on another user's file."""
    own = access_from(status, attributes)
    with suppress(KeyError, ValueError):
        recorded = decode(attributes[RECORD].decode())
        if own.uid == os.geteuid() and own.mode == _private_mode(recorded):
            return recorded
    return own


def record(file: File, access: Access) -> None:
    """Stores `access` on a copy in the history. If a mode cannot express it, the copy is private and has it as an attribute."""
    if access == Access(access.mode, os.geteuid(), os.getegid()):
        return os.chmod(file, access.mode)
    with _unless_refused():
        os.setxattr(file, RECORD, access.encode().encode())
    os.chmod(file, _private_mode(access))


def _private_mode(access: Access) -> int:
    return 0o600 | (0o100 if access.mode & 0o111 else 0)


def grant_exactly(file: File, status: os.stat_result, access: Access, may_have_acl: bool = True) -> bool:
    """Gives `access` to a new, private file with this status. Returns False, and leaves it private, if that is not permitted."""
    with _unless_refused():
        if access.gid not in (-1, status.st_gid):
            os.chown(file, -1, access.gid)
        if access.uid not in (-1, status.st_uid):
            os.chown(file, access.uid, -1)
        if stat.S_ISDIR(status.st_mode):
            _set_acl(file, DEFAULT_ACL, access.default_acl)
        if access.acl or may_have_acl:
            _set_acl(file, ACL, access.acl)
        # On the share, a chmod is a request to the metadata server.
        if access.acl or access.mode != stat.S_IMODE(status.st_mode):
            os.chmod(file, access.mode)
        return True
    return False


def grant(file: File, access: Access) -> None:
    """
    Gives `access` to a new, private file. If it cannot get that owner or group, ACL entries give them their permissions. On a file system
    without ACLs, some users may lose access, but none gains any.
    """
    if grant_exactly(file, os.stat(file), access):
        return
    status = os.stat(file)
    users, groups, other = _permissions(access)
    own_groups = [groups[gid] for gid in {os.getegid(), *os.getgroups()} & groups.keys()]
    owner = users.pop(status.st_uid, reduce(or_, own_groups) if own_groups else other)
    group = groups.pop(status.st_gid, reduce(and_, groups.values(), other))
    named = [*users.values(), *groups.values()]
    mask = reduce(or_, named, group | other)
    entries = [
        (_OWNER, owner, _NO_ID),
        *((_USER, users[uid], uid) for uid in sorted(users)),
        (_OWNING_GROUP, group, _NO_ID),
        *((_GROUP, groups[gid], gid) for gid in sorted(groups)),
        (_MASK, mask, _NO_ID),
        (_OTHER, other, _NO_ID),
    ]
    acl = _HEADER + b"".join(_ENTRY.pack(*entry) for entry in entries)
    # Set-id bits apply only to the owner and group for which they were set.
    is_group_inherited = stat.S_ISDIR(status.st_mode) and status.st_gid == access.gid
    mode = access.mode & (stat.S_ISVTX | (stat.S_ISGID if is_group_inherited else 0)) | owner << 6
    if not grant_exactly(file, status, Access(mode | mask << 3 | other, acl=acl, default_acl=access.default_acl)):
        grant_exactly(file, status, Access(mode | reduce(and_, users.values(), group) << 3 | reduce(and_, named, other)))


def access_for_copy(original: str) -> Access | None:
    """Returns the access for the user's copy of a restricted file, and None for a file that everyone may read."""
    access = access_of(original)
    return None if access.mode & stat.S_IROTH else access._replace(mode=access.mode & 0o777 | 0o600, uid=os.geteuid())


def narrowed(access: Access, current: Access) -> Access:
    """Returns the access of an earlier content, without the permissions that its file has withdrawn since."""
    if current.mode & stat.S_IROTH:
        return access
    if (access.gid, access.acl) == (current.gid, current.acl):
        return access._replace(mode=access.mode & (current.mode | ~0o077))
    return access._replace(mode=access.mode & ~0o077, acl=b"")


def passes_access_on(folder: str, status: os.stat_result) -> bool:
    """Whether a file that is created in the folder inherits its group or an ACL."""
    if status.st_mode & stat.S_ISGID:
        return True
    with _unless_refused():
        return bool(os.getxattr(folder, DEFAULT_ACL))
    return False


def _permissions(access: Access) -> tuple[dict[int, int], dict[int, int], int]:
    """Returns the effective permissions by uid, by gid, and of all others."""
    mask = access.mode >> 3 & 7
    # Linux ignores an ACL whose mask is empty.
    entries = list(_ENTRY.iter_unpack(access.acl[len(_HEADER) :])) if mask else []
    users = {uid: bits & mask for tag, bits, uid in entries if tag == _USER} | {access.uid: access.mode >> 6 & 7}
    groups = {gid: bits & mask for tag, bits, gid in entries if tag == _GROUP}
    groups[access.gid] = groups.get(access.gid, 0) | next((bits & mask for tag, bits, _ in entries if tag == _OWNING_GROUP), mask)
    users.pop(-1, None)
    groups.pop(-1, None)
    return users, groups, access.mode & 7


def _set_acl(file: File, name: str, acl: bytes) -> None:
    if acl:
        return os.setxattr(file, name, acl)
    with _unless_refused():
        os.removexattr(file, name)


@contextmanager
def _unless_refused() -> Generator[None]:
    """Ends the block if an attribute is absent, or if the user or the file system may not do this. EINVAL means an unmapped id."""
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.ENODATA, errno.ENOTSUP, errno.EPERM, errno.EACCES, errno.EINVAL):
            raise
