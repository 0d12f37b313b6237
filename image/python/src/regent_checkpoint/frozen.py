"""
A copy-on-write image of the kernel's memory, from which large buffers are read while later cells change them.

The image is a child process that runs no Python and no library code. fork() would run the libraries' fork handlers in the kernel, where
they can deadlock, so clone() creates it. It may inherit held locks, even malloc's, and therefore only makes a few system calls.
"""

import ctypes
import os
import signal
from contextlib import ExitStack, suppress

from . import memory
from .processes import kill, spawn_python

STACK_BYTES = 64 << 10


class _Context(ctypes.Structure):
    """ucontext_t, whose first fields are the same on x86-64 and AArch64."""

    _fields_ = (
        ("flags", ctypes.c_ulong),
        ("link", ctypes.c_void_p),
        ("stack", ctypes.c_void_p),
        ("stack_flags", ctypes.c_int),
        ("stack_size", ctypes.c_size_t),
        ("registers", ctypes.c_char * 8192),
    )


class _Buffer(ctypes.Structure):
    """Py_buffer."""

    _fields_ = (("address", ctypes.c_void_p), ("other_fields", ctypes.c_void_p * 10))


# Libraries change the prototypes in ctypes.pythonapi, so this is a separate handle. Its calls keep the GIL.
_native = ctypes.PyDLL(None, use_errno=True)


def address_of(view: memoryview) -> int:
    buffer = _Buffer()
    _native.PyObject_GetBuffer(ctypes.py_object(view), ctypes.byref(buffer), 0)
    address = buffer.address
    _native.PyBuffer_Release(ctypes.byref(buffer))
    return address


class FrozenMemory:
    def __init__(self) -> None:
        """Raises OSError if the system forbids the process, or access to its memory."""
        with ExitStack() as cleanup:
            reader, writer = os.pipe()
            try:
                # The image lives as long as this watchdog holds the pipe. A thread could not act while a cell holds the GIL.
                arguments = ["-IS", memory.__file__, str(os.getpid()), str(memory.floor_bytes())]
                cleanup.callback(kill, spawn_python(arguments, stdout=writer))
                pid = _clone_until_closed(reader)
                cleanup.callback(kill, pid)
            finally:
                os.close(reader)
                os.close(writer)
            self._file = cleanup.enter_context(open(f"/proc/{pid}/mem", "rb", buffering=0))
            self._cleanup = cleanup.pop_all()

    def read(self, address: int, size: int) -> bytes:
        """Returns fewer bytes once the image is gone."""
        with suppress(OSError, ValueError):
            data = os.pread(self._file.fileno(), size, address)
            # After a concurrent close(), the descriptor's number may belong to another file.
            if not self._file.closed:
                return data
        return b""

    def close(self) -> None:
        self._cleanup.close()


def _clone_until_closed(pipe: int) -> int:
    """Starts a child that closes all other descriptors, and exits at the pipe's end. Linked contexts run these calls without Python."""
    stacks = ctypes.create_string_buffer(5 * STACK_BYTES)
    start = ctypes.addressof(stacks)
    calls = (("dup2", pipe, 0), ("closefrom", 1), ("read", 0, start, 1), ("_exit", 0))
    if not hasattr(_native, "closefrom"):
        raise OSError("glibc is older than 2.34")
    contexts = (_Context * len(calls))()
    # The child inherits this mask, so that it runs none of the kernel's signal handlers.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        for index, (function, *arguments) in enumerate(calls):
            context = contexts[index]
            _native.getcontext(ctypes.byref(context))
            context.link = ctypes.addressof(context) + ctypes.sizeof(_Context)
            context.stack, context.stack_size = start + index * STACK_BYTES, STACK_BYTES
            _native.makecontext(ctypes.byref(context), _native[function], len(arguments), *map(ctypes.c_long, arguments))
        pid = _native.clone(_native.setcontext, ctypes.c_void_p(start + len(stacks)), signal.SIGCHLD, contexts)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    if pid < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return pid
