"""Interrupts an operation at one of its calls to the file system."""

import builtins
import os
import threading
from contextlib import ExitStack, contextmanager
from unittest.mock import patch

CALLS = ("chmod", "chown", "fsync", "ftruncate", "link", "mkdir", "rename", "replace", "rmdir", "setxattr", "symlink", "unlink", "write")


class Killed(BaseException):
    """Stands for SIGKILL, if every later call raises it too."""


@contextmanager
def at_each_step(act):
    """Calls `act(number, name, arguments)` before each call, in any thread. The calls of `act` itself do not count."""
    steps = []
    lock = threading.RLock()
    acting = threading.local()

    def intercepting(name, real):
        def call(*args, **options):
            with lock:
                if not getattr(acting, "now", False):
                    acting.now = True
                    steps.append(name)
                    try:
                        act(len(steps) - 1, name, args)
                    finally:
                        acting.now = False
                return real(*args, **options)

        return call

    with ExitStack() as stack:
        for module, name in [(builtins, "open"), *((os, name) for name in CALLS)]:
            real = getattr(module, name)
            stack.enter_context(patch.object(module, name, intercepting(name, real)))
        yield steps
