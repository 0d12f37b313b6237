"""Makes file modes apply to root as they do to the notebook's user, so that the tests give the same results for any user."""

import ctypes
import os
from contextlib import ExitStack, contextmanager

# The capabilities to ignore modes: CAP_DAC_OVERRIDE, and CAP_DAC_READ_SEARCH for reading alone.
OVERRIDE, READ_SEARCH = 1 << 1, 1 << 2
# All that concern files: also CAP_CHOWN, CAP_FOWNER and CAP_FSETID.
FILE_CAPABILITIES = 0b11111
CAPABILITY_VERSION_3 = 0x20080522
PR_GET_SECUREBITS, PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP = 27, 28, 1 << 2
SYS_SETGROUPS = {"x86_64": 116, "aarch64": 159}
_libc = ctypes.CDLL(None, use_errno=True)


def _call(name, *args):
    if (result := getattr(_libc, name)(*args)) < 0:
        raise OSError(ctypes.get_errno(), f"{name} failed")
    return result


@contextmanager
def _without(capability):
    """Applies to the calling thread and to the threads that it starts, but not to child processes."""
    with ExitStack() as undo:
        if os.geteuid() == 0:
            # Without this bit, access() would answer as if root had all its capabilities.
            bits = _call("prctl", PR_GET_SECUREBITS, 0, 0, 0, 0)
            _call("prctl", PR_SET_SECUREBITS, bits | SECBIT_NO_SETUID_FIXUP, 0, 0, 0)
            undo.callback(_call, "prctl", PR_SET_SECUREBITS, bits, 0, 0, 0)
            header, sets = (ctypes.c_uint32 * 2)(CAPABILITY_VERSION_3, 0), (ctypes.c_uint32 * 6)()
            _call("capget", header, sets)
            undo.callback(_call, "capset", header, type(sets)(*sets))
            # The first word holds the effective set, and the second the permitted one.
            sets[0] = sets[1] & ~capability
            _call("capset", header, sets)
        yield


def write_permissions_enforced():
    return _without(OVERRIDE)


def read_permissions_enforced():
    """Keep this block short: in a checkout that belongs to another user, an import may fail within it."""
    return _without(OVERRIDE | READ_SEARCH)


def privileged():
    """Gives root its capabilities back, within one of the other blocks."""
    return _without(0)


@contextmanager
def unprivileged(groups):
    """Makes root an ordinary member of these groups, who can neither give a file away nor change that of another user."""
    with ExitStack() as undo, _without(FILE_CAPABILITIES):
        if os.geteuid() == 0:
            undo.callback(_set_groups, os.getgroups())
            _set_groups(groups)
        yield


@contextmanager
def as_other_user(uid, gid):
    """Applies to the calling thread's access to files. Needs root."""
    with unprivileged([]), ExitStack() as undo:
        undo.callback(_call, "setfsgid", _call("setfsgid", gid))
        undo.callback(_call, "setfsuid", _call("setfsuid", uid))
        yield


def _set_groups(groups):
    """os.setgroups() would change all threads."""
    _call("syscall", SYS_SETGROUPS[os.uname().machine], len(groups), (ctypes.c_uint32 * len(groups))(*groups))
