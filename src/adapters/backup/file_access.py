"""
Reads and translates the owners, groups and ACLs of a tree. All ids are those that containers see. It follows no symbolic link.

    file_access.py list TREE              prints the ids in use
    file_access.py isolate TREE           keeps a new, empty folder from passing on a group or an ACL
    file_access.py translate TREE FOLDER  translates the ids, gives FOLDER the attributes of TREE, and prints how many files had unknown ids
    file_access.py translate-history TREE translates the ids that the history of a share has recorded

The last two read an `IdTranslation` of file-access.ts from standard input. Only root may be able to reach their TREE.
"""

import errno
import json
import os
import re
import stat
import struct
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

# The folder's own user and group.
OWN_ID = 1000
ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"
# regent_jupyter/contents/access.py writes the history's records.
RECORD, INDEXED_RECORD = "user.regent.access", re.compile(rb'(?<="access":")[^"\n]+')

ACL_HEADER, ACL_ENTRY = struct.pack("<I", 2), struct.Struct("<HHI")
NAMED_USER, NAMED_GROUP = 2, 8
OWNER, GROUP, MASK, OTHER = ((tag, 2**32 - 1) for tag in (1, 4, 16, 32))

# Permissions by tag and id.
Acl = dict[tuple[int, int], int]


def parse_acl(data: bytes) -> Acl:
    return {(tag, number): bits for tag, bits, number in ACL_ENTRY.iter_unpack(data[len(ACL_HEADER) :])}


def format_acl(acl: Acl) -> bytes:
    return ACL_HEADER + b"".join(ACL_ENTRY.pack(tag, bits, number) for (tag, number), bits in sorted(acl.items())) if acl else b""


def acl_of_mode(mode: int) -> Acl:
    return {OWNER: mode >> 6 & 7, GROUP: mode >> 3 & 7, OTHER: mode & 7}


class Access(NamedTuple):
    mode: int
    uid: int
    gid: int
    acl: Acl
    default_acl: Acl

    def accounts(self) -> set[tuple[int, int]]:
        return {(NAMED_USER, self.uid), (NAMED_GROUP, self.gid), *self.acl, *self.default_acl} - {OWNER, GROUP, MASK, OTHER}


class Translation:
    def __init__(self, text: str) -> None:
        given = json.loads(text)
        self.ignores_owners: bool = given.get("ignoresOwners", False)
        self.inherits_acl: bool = given.get("inheritsAcl", False)
        self.ids: dict[tuple[int, int], int] = {
            (tag, int(old)): new
            for tag, kind in ((NAMED_USER, "users"), (NAMED_GROUP, "groups"))
            # In a record, -1 means that the id is not known.
            for old, new in {**given[kind], OWN_ID: OWN_ID, -1: -1}.items()
        }

    def of_acl(self, acl: Acl, is_group_known: bool) -> Acl:
        """Drops the entries of unknown accounts. Such an entry may have been a denial, so all others get no more than it gave."""
        if not acl:
            return {}
        result = {key: acl[key] for key in (OWNER, GROUP, MASK, OTHER) if key in acl}
        for key in acl.keys() - result.keys():
            if key in self.ids:
                translated = (key[0], self.ids[key])
                result[translated] = result.get(translated, 0) | acl[key]
            else:
                result[OTHER] &= acl[key] & acl[MASK]
        if not is_group_known:
            # The folder's group takes its place, and must gain nothing by that.
            result[GROUP] = result[OTHER] = result[OTHER] & acl[GROUP] & acl.get(MASK, 7)
            for key in acl:
                result[GROUP] &= acl[key] if key[0] == NAMED_GROUP else 7
        return result

    def of_access(self, access: Access, is_folder: bool) -> Access:
        uid, gid = self.ids.get((NAMED_USER, access.uid), OWN_ID), self.ids.get((NAMED_GROUP, access.gid), OWN_ID)
        is_group_known = (NAMED_GROUP, access.gid) in self.ids
        acl = self.of_acl(access.acl or acl_of_mode(access.mode), is_group_known)
        # A container wrote the archive, so no program in it may run with the rights of another account of the host.
        keeps_setgid = is_group_known if is_folder else access.gid == OWN_ID
        special = stat.S_ISVTX | (stat.S_ISUID if access.uid == OWN_ID else 0) | (stat.S_ISGID if keeps_setgid else 0)
        mode = access.mode & special | acl[OWNER] << 6 | acl.get(MASK, acl[GROUP]) << 3 | acl[OTHER]
        return Access(mode, uid, gid, acl if access.acl else {}, self.of_acl(access.default_acl, is_group_known))

    def of_record(self, record: bytes, is_folder: bool = False) -> bytes:
        """A damaged record becomes that of a private file."""
        try:
            mode, uid, gid, *acls = record.decode().split(":")
            acl, default_acl = (parse_acl(bytes.fromhex(each)) for each in acls)
            new = self.of_access(Access(int(mode, 8), int(uid), int(gid), acl, default_acl), is_folder)
        except (ValueError, KeyError, struct.error):
            new = Access(0o700 if is_folder else 0o600, OWN_ID, OWN_ID, {}, {})
        return f"{new.mode:o}:{new.uid}:{new.gid}:{format_acl(new.acl).hex()}:{format_acl(new.default_acl).hex()}".encode()


def read_attribute(path: str, name: str) -> bytes:
    try:
        return os.getxattr(path, name, follow_symlinks=False)
    except OSError as error:
        if error.errno not in (errno.ENODATA, errno.ENOTSUP):
            raise
        return b""


def read_access(path: str, status: os.stat_result) -> Access:
    acl, default_acl = (parse_acl(read_attribute(path, name)) for name in (ACL, DEFAULT_ACL))
    return Access(stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid, acl, default_acl)


def write_acls(path: str, acl: Acl, default_acl: Acl) -> None:
    for name, entries in ((ACL, acl), (DEFAULT_ACL, default_acl)):
        if entries:
            os.setxattr(path, name, format_acl(entries))


def walk(*ignored: type[OSError]) -> Iterator[tuple[str, os.stat_result]]:
    """Yields each inode of the working directory once, because a second translation would give it to yet another account."""
    pending = ["."]
    linked: set[int] = set()
    while pending:
        with suppress(*ignored):
            status = os.lstat(path := pending.pop())
            if stat.S_ISDIR(status.st_mode):
                pending += (f"{path}/{name}" for name in os.listdir(path))
            elif status.st_ino in linked:
                continue
            elif status.st_nlink > 1:
                linked.add(status.st_ino)
            yield path, status


def list_ids() -> None:
    """Skips what it cannot read. The archive has just been written, so such an entry has changed since."""
    found: set[tuple[int, int]] = set()
    for path, status in walk(OSError):
        with suppress(OSError):
            found |= read_access(path, status).accounts()
    users, groups = (sorted(number for tag, number in found if tag == wanted) for wanted in (NAMED_USER, NAMED_GROUP))
    print(json.dumps({"users": users, "groups": groups}))


def isolate() -> None:
    if read_attribute(".", DEFAULT_ACL):
        os.removexattr(".", DEFAULT_ACL)
    os.chmod(".", 0o700)


def translate(folder: str) -> None:
    translation = Translation(sys.stdin.read())
    inherited = parse_acl(read_attribute(folder, DEFAULT_ACL)) if translation.inherits_acl else {}
    unknown = 0
    for path, status in walk():
        if stat.S_ISCHR(status.st_mode) or stat.S_ISBLK(status.st_mode):
            os.unlink(path)
            continue
        old = read_access(path, status)
        source = old._replace(uid=OWN_ID, gid=OWN_ID) if translation.ignores_owners or path == "." else old
        unknown += not source.accounts() <= translation.ids.keys()
        is_folder = stat.S_ISDIR(status.st_mode)
        new = translation.of_access(source, is_folder)
        if path != "." and not (new.acl or new.default_acl):
            # The chmod below limits the inherited entries to the file's mode.
            new = new._replace(acl=inherited, default_acl=inherited if is_folder else {})
        if new != old:
            os.lchown(path, new.uid, new.gid)
            if not stat.S_ISLNK(status.st_mode):
                write_acls(path, new.acl, new.default_acl)
                os.chmod(path, new.mode)
    copy_attributes(folder)
    print(unknown)


def copy_attributes(folder: str) -> None:
    """The folder keeps its owner, its group, their permissions and those of others, and each attribute or ACL that it already has."""
    restored, present = read_access(".", os.stat(".")), read_access(folder, os.stat(folder))
    acl: Acl = {}
    if MASK in restored.acl and not present.acl:
        acl = {key: bits & restored.acl[MASK] for key, bits in restored.acl.items()} | acl_of_mode(present.mode)
        acl[MASK] |= acl[GROUP]
    write_acls(folder, acl, {} if present.default_acl else restored.default_acl)
    for name in os.listxattr("."):
        if name.startswith("user."):
            with suppress(FileExistsError):
                os.setxattr(folder, name, os.getxattr(".", name), os.XATTR_CREATE)


def translate_history() -> None:
    translation = Translation(sys.stdin.read())
    for name in (".jupyter", "versions"):
        if os.path.islink(name) or not os.path.isdir(name):
            return
        os.chdir(name)
    for path, status in walk():
        if record := read_attribute(path, RECORD):
            os.setxattr(path, RECORD, translation.of_record(record, stat.S_ISDIR(status.st_mode)), follow_symlinks=False)
        if path == "./index.jsonl" and stat.S_ISREG(status.st_mode):
            Path(path).write_bytes(INDEXED_RECORD.sub(lambda found: translation.of_record(found[0]), Path(path).read_bytes()))


if __name__ == "__main__":
    verb, tree, *arguments = sys.argv[1:]
    # This undoes the daemon's high priority.
    os.nice(max(0, -os.nice(0)))
    try:
        os.chdir(tree)
        {"list": list_ids, "isolate": isolate, "translate": translate, "translate-history": translate_history}[verb](*arguments)
    except OSError as failure:
        sys.exit(str(failure))
