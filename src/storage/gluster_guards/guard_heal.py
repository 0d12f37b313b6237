"""guard_heal PID VOLUME: keeps a heal from undoing a concurrent write. Runs beside a server's brick, and exits with it.

A brick counts the writes that another brick has missed in an extended attribute of the file, called a mark. A heal chooses its source once,
and releases the file's lock between blocks. If a write then misses the source, the heal copies old data over that write, and clears the
marks against its target. Only the third brick keeps the write, and for a moment it has marks against both others.

This program then increments both marks. The running heal subtracts only the counts that it saw at its start, so the marks outlast it, and
the next heal copies from this brick.
"""

import os
import select
import ssl
import sys
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from uuid import UUID

from . import brick_client, rpc
from .inotify import IN_ATTRIB, IN_CREATE, IN_DELETE, Inotify
from .layout import handle_of, other_bricks

# A mark has three counters: data, metadata and entries.
ONE_MISSED_WRITE = rpc.pack(1, 0, 0)
# If the guard lags further behind, later writes may have missed this brick. Restoring a cleared mark could then cause a split brain.
MAX_LAG_S = 1.0

Marks = frozenset[str]


@dataclass
class MarkedFile:
    path: Path
    marks: Marks = frozenset()


class Guard:
    """Watches the files in a brick's heal index, which is empty on a healthy cluster."""

    def __init__(self, brick: Path, names: Marks, inotify: Inotify, increment: Callable[[UUID, Marks], None]) -> None:
        self._store = brick / ".glusterfs"
        self._names = names
        self._inotify = inotify
        self._increment = increment
        # All of root's programs share this limit.
        self._max_files = int(Path("/proc/sys/fs/inotify/max_user_watches").read_text()) // 4
        self._watches: dict[str, int] = {}
        self._files: dict[int, MarkedFile] = {}
        self._logged_errors: set[int | None] = set()
        self._caught_up_at = time.monotonic()
        index = self._store / "indices/xattrop"
        inotify.add_watch(index, IN_CREATE | IN_DELETE)
        self._waiting = set(os.listdir(index))
        self._watch_waiting_files()

    def timeout_s(self) -> float | None:
        """Returns how soon `handle_events` must run even without an event, so that it can tell a quiet period from a lag."""
        return MAX_LAG_S / 4 if self._files else None

    def handle_events(self) -> None:
        for watch, mask, gfid in self._inotify.events():
            if mask & IN_CREATE:
                self._waiting.add(gfid)
            elif mask & IN_DELETE:
                self._forget(gfid)
            elif watch in self._files:
                self._check(self._files[watch])
            self._watch_waiting_files()
        self._caught_up_at = time.monotonic()

    def _forget(self, gfid: str) -> None:
        self._waiting.discard(gfid)
        if (watch := self._watches.pop(gfid, None)) is not None:
            del self._files[watch]
            self._inotify.remove_watch(watch)

    def _watch_waiting_files(self) -> None:
        while self._waiting and len(self._files) < self._max_files:
            path = handle_of(self._store, self._waiting.pop())
            with self._skipping_errors():
                # A folder's handle is a link. Its heal chooses the source again for each entry.
                if not path.is_symlink():
                    watch = self._watches[path.name] = self._inotify.add_watch(path, IN_ATTRIB)
                    self._check(self._files.setdefault(watch, MarkedFile(path)))

    def _check(self, file: MarkedFile) -> None:
        with self._skipping_errors():
            before = file.marks
            present = self._names.intersection(os.listxattr(file.path))
            file.marks = frozenset(name for name in present if any(os.getxattr(file.path, name)[:4]))
            # The heal may have ended since the event, so a mark that has just been cleared counts too.
            recent = file.marks | before if time.monotonic() - self._caught_up_at < MAX_LAG_S else file.marks
            # Only a new mark counts, or continuous writes would keep every heal from finishing.
            if file.marks - before and recent == self._names:
                file.marks = recent
                self._increment(UUID(file.path.name), recent)

    @contextmanager
    def _skipping_errors(self) -> Generator[None]:
        """Suppresses errors that concern one file. Each restart of the guard would make running heals repeat."""
        try:
            yield
        except FileNotFoundError:
            pass
        except (ConnectionError, TimeoutError, ssl.SSLError):
            raise
        except OSError as error:
            if error.errno not in self._logged_errors:
                print(f"cannot guard the heal of a file: {error}", flush=True)
            self._logged_errors.add(error.errno)


def watch_brick(pid: int, volume: str) -> None:
    process = os.pidfd_open(pid)
    root = f"/proc/{pid}/root"
    words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
    address, port, brick = (words[words.index(option) + 1] for option in ("-s", "--brick-port", "--brick-name"))
    names = frozenset(other_bricks(Path(root, "var/lib/glusterd"), volume, Path(brick)))
    link = brick_client.connect(address, int(port), brick, root)

    def increment(gfid: UUID, marks: Marks) -> None:
        brick_client.add_to_counters(link, gfid, dict.fromkeys(marks, ONE_MISSED_WRITE))

    inotify = Inotify()
    guard = Guard(Path(brick), names, inotify, increment)
    while process not in (ready := select.select([process, link, inotify], [], [], guard.timeout_s())[0]):
        # The brick sends cache invalidations to every client that has used a file.
        if link in ready:
            rpc.receive(link)
        guard.handle_events()


def main(pid: str, volume: str) -> None:
    try:
        watch_brick(int(pid), volume)
    except (OSError, ValueError) as error:
        sys.exit(f"the heal guard stopped, and will be restarted: {error}")
