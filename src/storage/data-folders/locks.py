"""
A relay refuses the locks that it cannot pass on. Left to the kernel, they would succeed without excluding the host or another server.

bindfs passes on `flock` correctly, but a wait for one could not be interrupted. It would take all record locks (`fcntl`) as one owner, and
their users, such as SQLite, also rely on a common page cache.
"""

import ctypes
import errno
import fcntl
import platform
import struct

import linux

# The numbers of fcntl and flock.
SYSTEM_CALLS = {"x86_64": (72, 73), "aarch64": (25, 32)}
PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 22, 2
LOAD, IF_EQUAL, IF_ANY_BIT, RETURN = 0x20, 0x15, 0x45, 0x06
ALLOW, FAIL = 0x7FFF0000, 0x50000
# Offsets in struct seccomp_data.
NUMBER, SECOND_ARGUMENT = 0, 24


def refuse_unsupported() -> None:
    """Makes record locks and blocking `flock` calls of this process fail with EOPNOTSUPP."""
    fcntl_number, flock_number = SYSTEM_CALLS[platform.machine()]
    # An instruction has its code, how many to skip if its test holds, how many if not, and its operand.
    instructions = [
        (LOAD, 0, 0, NUMBER),
        (IF_EQUAL, 0, 2, flock_number),
        (LOAD, 0, 0, SECOND_ARGUMENT),
        (IF_ANY_BIT, 6, 5, fcntl.LOCK_NB | fcntl.LOCK_UN),
        (IF_EQUAL, 0, 5, fcntl_number),
        (LOAD, 0, 0, SECOND_ARGUMENT),
        (IF_EQUAL, 2, 0, fcntl.F_GETLK),
        (IF_EQUAL, 1, 0, fcntl.F_SETLK),
        (IF_EQUAL, 0, 1, fcntl.F_SETLKW),
        (RETURN, 0, 0, FAIL | errno.EOPNOTSUPP),
        (RETURN, 0, 0, ALLOW),
    ]
    program = ctypes.create_string_buffer(b"".join(struct.pack("=HBBI", *each) for each in instructions))
    linux.call("prctl", PR_SET_SECCOMP, SECCOMP_MODE_FILTER, struct.pack("HP", len(instructions), ctypes.addressof(program)), 0, 0)
