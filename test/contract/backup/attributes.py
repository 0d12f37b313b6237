"""
attributes.py set FILE NAME=VALUE…, or attributes.py show FILE…, which prints the owner, group, mode and attributes of each file.
The names `acl` and `default` stand for ACLs, such as u::6,g::4,g:50:6,m::6,o::0. setfacl may not be installed.
"""

import os
import struct
import sys

ACLS = {"acl": "system.posix_acl_access", "default": "system.posix_acl_default"}
TAGS = {"u": 1, "g": 4, "m": 16, "o": 32}
LETTERS = {1: "u", 2: "u", 4: "g", 8: "g", 16: "m", 32: "o"}


def encode_acl(text: str) -> bytes:
    entries = (entry.split(":") for entry in text.split(","))
    packed = (struct.pack("<HHi", TAGS[tag] * (2 if number else 1), int(bits), int(number or -1)) for tag, number, bits in entries)
    return struct.pack("<I", 2) + b"".join(packed)


def describe(path: str, name: str) -> str:
    value = os.getxattr(path, name)
    for short, full in ACLS.items():
        if name == full:
            entries = struct.iter_unpack("<HHi", value[4:])
            return f"{short}=" + ",".join(f"{LETTERS[tag]}:{'' if number < 0 else number}:{bits}" for tag, bits, number in entries)
    return f"{name}={value.decode('latin-1')}"


if sys.argv[1] == "set":
    for key, _, content in (each.partition("=") for each in sys.argv[3:]):
        os.setxattr(sys.argv[2], ACLS.get(key, key), encode_acl(content) if key in ACLS else os.fsencode(content))
else:
    for file in sys.argv[2:]:
        status = os.stat(file)
        attributes = (describe(file, each) for each in sorted(os.listxattr(file)) if each != "security.selinux")
        print(file, f"{status.st_uid}:{status.st_gid} {status.st_mode & 0o7777:o}", *attributes)
