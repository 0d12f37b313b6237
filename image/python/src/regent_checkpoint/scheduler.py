"""Decides when a snapshot is started, awaited, cancelled and retried."""

import mmap
import threading
import time
from collections.abc import Callable

from . import memory
from .attempt import Attempt
from .records import EVERYTHING, Head, describe
from .store import Store
from .writer import LOW_MEMORY, MEMORY_RESERVE_BYTES, Job

# A cell waits this long at most for a small snapshot.
WAIT_S = 1
# After this long without a complete snapshot, cells no longer supersede the running one.
OVERDUE_S = 60


class Scheduler:
    def __init__(self, store: Store, read_variables: Callable[[], dict[str, object]], on_change: Callable[[], None]) -> None:
        self.is_large = False
        # Reasons by variable. The key EVERYTHING means that the last attempt saved nothing.
        self.problems: dict[str, str] = {}
        self._store = store
        self._read_variables = read_variables
        self._on_change = on_change
        self._lock = threading.RLock()
        self._head = Head()
        self._attempt: Attempt | None = None
        # One byte that snapshot processes can read: 1 between cells.
        self._idle = mmap.mmap(-1, 1)
        self._saved_sequence = 0
        self._behind_since: float | None = None
        self._excluded: dict[str, str] = {}

    @property
    def is_behind(self) -> bool:
        with self._lock:
            return self._saved_sequence < self._head.sequence

    @property
    def is_postponed(self) -> bool:
        with self._lock:
            return self.is_behind and self._attempt is None

    def cell_started(self) -> None:
        with self._lock:
            self._idle[0] = 0
            if self._attempt:
                self._attempt.overlapped_cell = True
                # The cell may overwrite every page faster than the snapshot process can react.
                if self.is_large and memory.available_bytes() < memory.own_bytes() + MEMORY_RESERVE_BYTES // 2:
                    self._attempt.cancel()

    def submit(self, head: Head, rebound: set[str], is_urgent: bool) -> None:
        with self._lock:
            self._head, self._idle[0] = head, 1
            self._on_change()
            unchanged = set(head.objects) - rebound
            self._excluded = {name: reason for name, reason in self._excluded.items() if name in unchanged}
            self._behind_since = self._behind_since or time.monotonic()
            is_overdue = time.monotonic() - self._behind_since > OVERDUE_S
            if self._attempt:
                if is_overdue and not is_urgent and not self._attempt.is_cancelled:
                    return
                self._attempt.cancel()
            self._start(is_deferred=self.is_large and not is_urgent and not is_overdue)

    def wait_if_small(self) -> None:
        if not self.is_large and (attempt := self._attempt):
            attempt.finished_or_large.wait(WAIT_S)
            self.is_large = attempt.is_large

    def wait(self) -> None:
        while True:
            with self._lock:
                attempt = self._attempt
            if not attempt:
                return
            attempt.finished.wait()

    def stop(self) -> None:
        with self._lock:
            attempt, self._attempt = self._attempt, None
        if attempt:
            attempt.cancel()
            attempt.finished.wait()

    def _start(self, is_deferred: bool) -> None:
        current = self._read_variables()
        variables = {name: current[name] for name in self._head.objects if name in current}
        job = Job(self._head, variables, self._excluded, self.problems, is_deferred, lambda: bool(self._idle[0]), not self._saved_sequence)
        try:
            self._attempt = Attempt(self._store, job, self._on_exit)
        except OSError as error:
            self._attempt, self.problems = None, {EVERYTHING: describe(error)}

    def _on_exit(self, attempt: Attempt) -> None:
        with self._lock:
            self._on_change()
            self.is_large |= attempt.is_large
            if attempt.is_saved:
                self._saved_sequence, self._behind_since = attempt.sequence, None
                self.is_large, self.problems = attempt.is_large, attempt.problems
            if attempt is not self._attempt:
                return
            self._attempt = None
            should_retry = attempt.sequence < self._head.sequence
            if attempt.is_cancelled or (attempt.failure == LOW_MEMORY and attempt.overlapped_cell):
                should_retry = True
            elif attempt.variable is not None:
                self._excluded[attempt.variable] = attempt.failure
                should_retry = True
            elif not attempt.is_saved:
                self.problems = {EVERYTHING: attempt.failure}
            # The end of a running cell starts the next attempt.
            if should_retry and self._idle[0]:
                self._start(is_deferred=False)
