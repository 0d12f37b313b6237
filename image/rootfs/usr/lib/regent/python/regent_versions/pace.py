"""Lets saves go first. Storing a large version takes seconds of the CPU and of the share, which would double the time of a save."""

import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager

# Continuous saves must not keep the store locked.
MAX_PAUSE_S = 10

# Work that can wait calls this between its steps.
Pause = Callable[[], None]


def no_pause() -> None:
    pass


class Saves:
    def __init__(self) -> None:
        self._count = 0
        self._ended = threading.Condition()

    @contextmanager
    def running(self) -> Generator[None]:
        with self._ended:
            self._count += 1
        try:
            yield
        finally:
            with self._ended:
                self._count -= 1
                self._ended.notify_all()

    def give_way(self) -> Pause:
        """Returns a function that waits until no save runs, for at most MAX_PAUSE_S over all its calls."""
        left_s = MAX_PAUSE_S

        def pause() -> None:
            nonlocal left_s
            start = time.monotonic()
            with self._ended:
                self._ended.wait_for(lambda: self._count == 0, left_s)
            left_s -= time.monotonic() - start

        return pause
