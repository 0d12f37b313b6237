"""The numbered output of one kernel or terminal, from which a client that reconnects gets what it missed."""

from collections import deque
from collections.abc import Callable
from typing import NamedTuple

ENTRY_OVERHEAD_BYTES = 400
MOST_KEPT = 1_000
LARGEST_KEPT_BYTES = 32 << 10


class Entry(NamedTuple):
    channel: str
    parts: list[bytes]
    # The session to which a reply belongs. Without one, every client gets the entry.
    owner: str | None = None
    # Without it, a page would wait forever or lose a widget. It outlives the output around it.
    is_essential: bool = False

    @property
    def size(self) -> int:
        return ENTRY_OVERHEAD_BYTES + sum(map(len, self.parts))


class Backlog:
    """
    Holds `usual_bytes`, and up to `most_bytes` while a client still needs them. Of older entries only the essential ones remain, with a
    notice in place of the others. `notice` must return equal entries for dropped entries that one notice can stand for.
    """

    def __init__(self, usual_bytes: int, most_bytes: int, notice: Callable[[Entry], Entry | None]) -> None:
        self.last = 0
        self._usual_bytes = usual_bytes
        self._most_bytes = most_bytes
        self._notice = notice
        self._entries: deque[Entry] = deque()
        self._bytes = 0
        self._kept: deque[tuple[int, Entry]] = deque(maxlen=MOST_KEPT)

    @property
    def dropped(self) -> int:
        """The number of the last entry that was dropped."""
        return self.last - len(self._entries)

    def append(self, entry: Entry) -> None:
        self._entries.append(entry)
        self._bytes += entry.size
        self.last += 1

    def trim(self, acknowledged: int) -> None:
        """No client needs the entries up to `acknowledged`. The newest entry is delivered whatever its size."""
        while self._bytes > self._usual_bytes:
            if self.dropped >= acknowledged and (self._bytes <= self._most_bytes or len(self._entries) == 1):
                return
            entry = self._entries.popleft()
            self._bytes -= entry.size
            self._keep(entry)

    def after(self, position: int) -> tuple[int, Entry] | None:
        if position < self.dropped:
            if kept := next((kept for kept in self._kept if kept[0] > position), None):
                return kept
            position = self.dropped
        return (position + 1, self._entries[position - self.dropped]) if position < self.last else None

    def _keep(self, entry: Entry) -> None:
        kept = entry if entry.is_essential and entry.size <= LARGEST_KEPT_BYTES else self._notice(entry)
        if kept is not None:
            if self._kept and self._kept[-1][1] == kept:
                self._kept.pop()
            self._kept.append((self.dropped, kept))
