"""
A backup reads the manifest, and its archives later. It holds a shared lock meanwhile, and writers then leave replaced archives for the
next writer to delete. Neither waits for the other.
"""

import fcntl
import os
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

from . import layout

_LOCK = f"{layout.STORE}/backup.lock"
# Shorter than an install.
_RETRY_S = 0.1


def try_lock(descriptor: int) -> bool:
    try:
        fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except (BlockingIOError, PermissionError):
        return False
    return True


def is_pinned() -> bool:
    """Call this after a commit: a backup that starts later reads the new manifest."""
    with open(_LOCK, "ab") as file:
        return not try_lock(file.fileno())


@contextmanager
def pinned_archives() -> Iterator[None]:
    """Runs as root, so it creates nothing in the user's folder. It retries, because only the first install creates the lock."""
    finished = threading.Event()

    def retry() -> None:
        while not finished.wait(_RETRY_S) and not _try_to_pin(held):
            pass

    with ExitStack() as held, ExitStack() as retrying:
        if not _try_to_pin(held):
            thread = threading.Thread(target=retry)
            thread.start()
            retrying.callback(thread.join)
            retrying.callback(finished.set)
        yield


def _try_to_pin(held: ExitStack) -> bool:
    with suppress(OSError), ExitStack() as attempt:
        lock = os.open(_LOCK, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        attempt.callback(os.close, lock)
        fcntl.lockf(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        held.push(attempt.pop_all())
        return True
    return False
