"""Makes file modes apply to root as they do to the notebook's user, so that the tests give the same results for any user."""

import ctypes
import os
from contextlib import ExitStack, contextmanager

# The capabilities to ignore modes: CAP_DAC_OVERRIDE, and CAP_DAC_READ_SEARCH for reading alone.
OVERRIDE, READ_SEARCH = 1 << 1, 1 << 2
CAPABILITY_VERSION_3 = 0x20080522
PR_GET_SECUREBITS, PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP = 27, 28, 1 << 2


def _call(name, *args):
    if (result := getattr(ctypes.CDLL(None, use_errno=True), name)(*args)) < 0:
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
            # The first word holds the effective set.
            sets[0] &= ~capability
            _call("capset", header, sets)
        yield


def write_permissions_enforced():
    return _without(OVERRIDE)


def read_permissions_enforced():
    """Keep this block short: in a checkout that belongs to another user, an import may fail within it."""
    return _without(OVERRIDE | READ_SEARCH)
