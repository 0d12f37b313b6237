"""Ids order the versions. An id is the time in ms, unless that would not exceed every earlier id: the leaders' clocks may differ."""

import threading
from collections.abc import Callable

from .version import now_ms


class Ids:
    def __init__(self, find_last: Callable[[], int]) -> None:
        """Creates the id generator. `find_last` reads the highest id of earlier leaders at the first use, when they have stopped."""
        self._find_last = find_last
        self._lock = threading.Lock()
        self._last = 0

    def new(self) -> int:
        with self._lock:
            self._last = max((self._last or self._find_last()) + 1, now_ms())
            return self._last


def time_of_id(recent_id: int) -> int:
    return min(recent_id, now_ms())
