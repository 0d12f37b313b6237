"""Lets saves go first. Storing a large version takes seconds of the CPU and of the share, which would double the time of a save."""

import threading
import time
from collections.abc import Generator
from contextlib import contextmanager

# Continuous saves must not put off the work forever.
MAX_PAUSE_S = 60
# The next save of a series is on its way for about this long before it starts.
QUIET_S = 2


class Saves:
    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._count = 0
        self._quiet_at = 0.0
        # The thread whose work can wait, and until when.
        self._background: threading.Thread | None = None
        self._deadline = 0.0

    @contextmanager
    def running(self) -> Generator[None]:
        with self._changed:
            self._count += 1
        try:
            yield
        finally:
            with self._changed:
                self._count -= 1
                self._quiet_at = time.monotonic() + QUIET_S
                self._changed.notify_all()

    def give_way(self) -> None:
        """Marks the calling thread as the background thread for one round of work, and waits for the saves to stop."""
        with self._changed:
            self._background, self._deadline = threading.current_thread(), time.monotonic() + MAX_PAUSE_S
        self.pause()

    def pause(self) -> None:
        """Waits for the saves to stop, but only in the background thread."""
        with self._changed:
            while threading.current_thread() is self._background:
                until = self._deadline if self._count else min(self._deadline, self._quiet_at)
                if (left_s := until - time.monotonic()) <= 0:
                    return
                self._changed.wait(left_s)

    def hurry(self) -> None:
        """Lets the background thread finish its round without pauses, because the caller is about to wait for it."""
        with self._changed:
            if threading.current_thread() is not self._background:
                self._deadline = 0
                self._changed.notify_all()
