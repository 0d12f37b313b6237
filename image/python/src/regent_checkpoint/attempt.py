"""One save. A thread collects the pickled variables into batches, and another writes these, also while later cells run."""

import math
import queue
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from . import memory
from .capture import IDLE_DELAY_S, SLOW_S, Capture, Rules
from .drafts import COPY_BYTES, LARGE_BYTES, Batch, Draft
from .headroom import release_free_memory
from .progress import CrashMarker
from .records import EVERYTHING, Head, Snapshot, describe, reachable
from .store import Store
from .task import Abandoned, Stage, Task
from .threads import mute_threads, start_thread
from .writer import Writer

# The end of the next cell supersedes a save. So a large one waits until the kernel is idle, or that cell turns out to be long.
BUSY_DELAY_S = 10
# The next of several queued cells starts within this time.
GAP_S = 0.2
# For this long, an urgent save commits before every variable that could crash it. Later it commits at most once per interval.
CAREFUL_S, COMMIT_INTERVAL_S = 10, 1


@dataclass
class Job:
    head: Head
    rules: Rules
    # Whether the kernel waits for the whole save, so that buffers are written from where they are.
    is_urgent: bool
    may_defer: bool
    # The `finished` events of earlier saves. Only one save writes at a time.
    predecessors: list[threading.Event]
    on_commit: Callable[[Snapshot], None]
    # Called in the writing thread with the last commit, or with the reason for a failure.
    on_result: Callable[["Attempt", Snapshot | str], None]


def _is_memory_tight() -> bool:
    """Whether the notebook could exhaust the memory by overwriting frozen pages, faster than the watchdog can react."""
    return memory.available_bytes() < memory.own_bytes() + memory.RESERVE_BYTES // 2


class Attempt:
    def __init__(self, store: Store, job: Job, variables: dict[str, object]) -> None:
        self.job = job
        self.capture = Capture(variables, job.rules, self._prepare, store.write_chunk)
        self.drafts: dict[str, Draft] = {}
        self._cancelled = threading.Event()
        # Set when all variables that a cell waits for are pickled, and when the small ones of these are written.
        self.pickled, self.settled = threading.Event(), threading.Event()
        self.finished = threading.Event()
        self._store, self._marker = store, CrashMarker(store)
        self._started_at = self._written_at = self._flushed_at = time.monotonic()
        self._overlaps_cell = self._is_sealed = False
        self._failure: str | None = None
        self._lock = threading.RLock()
        self._batches: list[Batch] = []
        self._queue: queue.SimpleQueue[Batch] = queue.SimpleQueue()
        self._awaited: Batch | None = None

    @property
    def is_cancelled(self) -> bool:
        return self._cancelled.is_set()

    @property
    def is_large(self) -> bool:
        return sum(batch.size for batch in self._batches) > LARGE_BYTES

    @property
    def small(self) -> set[str]:
        return {name for batch in list(self._batches) for name in batch.small}

    @property
    def is_costly(self) -> bool:
        """Whether it holds a variable that the next save may have no time to pickle."""
        return any(self.capture.costs[name] > SLOW_S for name in list(self.drafts))

    @property
    def progressed_at(self) -> float:
        now = time.monotonic()
        return max([self._written_at, *(task.progressed_at for task in self.capture.tasks if task.progressed_at <= now)])

    def unpickled_within(self, names: set[str]) -> set[str]:
        """The variables that are not pickled, and that a cell which mentions these names may use."""
        pickled = dict(self.capture.reaches)
        used = reachable(names, pickled)
        return {name for name in self.job.head.objects if name not in pickled and used & {name.partition(".")[0], EVERYTHING}}

    def start(self) -> None:
        """Raises RuntimeError if the container has no thread left."""
        try:
            mute_threads()
            self._marker.set([])
            start_thread("regent-checkpoint", self._collect)
            start_thread("regent-checkpoint", self._write)
        except BaseException:
            self.cancel()
            self.finished.set()
            raise

    def release_kernel(self, keeps_pickling: bool) -> None:
        """Afterwards, a cell can change the pickled variables, and without `keeps_pickling` all others too."""
        self._overlaps_cell = True
        self.capture.abandon_shared()
        self.capture.idle_at = self._started_at + BUSY_DELAY_S
        is_tight = (self.is_large or not self._is_sealed) and _is_memory_tight()
        if keeps_pickling and not is_tight:
            self._flush()
        else:
            self.seal()
        self._drop_large(lambda batch: is_tight or not batch.is_detached)

    def yield_to_inert_cell(self, is_running: bool) -> None:
        idle_at = math.inf if is_running else max(self._started_at + IDLE_DELAY_S, time.monotonic() + GAP_S)
        self.capture.idle_at = min(idle_at, self._started_at + BUSY_DELAY_S)

    def cancel(self) -> None:
        self._cancelled.set()
        self.seal()
        self._drop_large(lambda _: True)

    def _drop_large(self, applies: Callable[[Batch], bool]) -> None:
        with self._lock:
            for batch in filter(applies, self._batches):
                batch.drop_large()

    def _prepare(self, task: Task) -> None:
        if task.stage is Stage.PLAIN:
            return
        now = time.monotonic()
        is_commit_due = now - self._started_at < CAREFUL_S or now - self._written_at > COMMIT_INTERVAL_S
        if task.stage is Stage.ALONE or (self.job.is_urgent and is_commit_due):
            batch = self._flush()
            while not task.is_abandoned and not batch.written.wait(memory.POLL_S):
                pass
        if task.stage is Stage.ALONE:
            task.headroom.reclaim()
        with self._lock:
            if not self._is_sealed:
                self._marker.set([each.name for each in self.capture.tasks])

    def _collect(self) -> None:
        try:
            while not self.capture.has_finished(Stage.ALONE):
                self.capture.poll()
                now = time.monotonic()
                # Pickling keeps objects alive that the cell may have deleted.
                if self._overlaps_cell and _is_memory_tight():
                    break
                if not self.pickled.is_set() and self.capture.has_finished(Stage.CUSTOM):
                    self._flush(is_awaited=True)
                elif now - self._flushed_at > min(BUSY_DELAY_S, max(2 * SLOW_S, self._flushed_at - self._started_at)):
                    self._flush()
                self.capture.changed.wait(memory.POLL_S)
                self.capture.changed.clear()
            self.seal()
            # Drafts keep immutable data alive after a cell has deleted it.
            if self.is_large and not self.job.is_urgent and memory.wait_until_low(memory.floor_bytes(), self.finished.is_set):
                self._drop_large(lambda _: True)
        except Exception as error:
            self._failure = describe(error)
            self.cancel()

    def seal(self) -> None:
        """Stops pickling. What is pickled is still written."""
        with self._lock:
            if not self._is_sealed:
                self.capture.stop()
                self._marker.clear()
                self._flush(is_awaited=not self.pickled.is_set(), is_last=True)
                self._is_sealed = True

    def _flush(self, is_awaited: bool = False, is_last: bool = False) -> Batch:
        """Hands the drafts so far to the writer."""
        with self._lock:
            if not self._is_sealed:
                batch = Batch(self.capture.take(), dict(self.capture.failures), is_last)
                self._batches.append(batch)
                may_change = not self.job.is_urgent or (self.capture.has_background_code and not _is_memory_tight())
                if may_change and not self.is_cancelled:
                    batch.detach(min(COPY_BYTES if batch.size <= COPY_BYTES else LARGE_BYTES, memory.floor_bytes()))
                self.drafts |= batch.drafts
                self._flushed_at = time.monotonic()
                if is_awaited:
                    self._awaited = batch
                    self.pickled.set()
                self._queue.put(batch)
            return self._batches[-1]

    def _write(self) -> None:
        try:
            for predecessor in self.job.predecessors:
                while not predecessor.wait(memory.POLL_S):
                    self._check()
            self.job.on_result(self, self._write_batches())
        except Abandoned:
            if self._failure:
                self.job.on_result(self, self._failure)
        except Exception as error:
            self.job.on_result(self, describe(error))
        finally:
            with suppress(Exception):
                self.cancel()
            for draft in self.drafts.values():
                draft.drop()
            if self.is_costly:
                release_free_memory()
            self.settled.set()
            self.finished.set()

    def _write_batches(self) -> Snapshot:
        writer = None
        while True:
            batch = self._queue.get()
            self._check()
            writer = writer or Writer(self._store, self.job.head, self.job.is_urgent, self._tick, self.job.on_commit, self._defer)
            writer.write(batch)
            self._drop_large(lambda each, written=batch: each is written)
            batch.written.set()
            if batch.is_last:
                return writer.snapshot
            if batch is self._awaited:
                self.settled.set()

    def _defer(self) -> None:
        """A cell that is using up the memory would soon cost the large drafts, so the save does not wait for it."""
        self.settled.set()
        enough_bytes = (memory.available_bytes() + memory.floor_bytes()) // 2
        while self.job.may_defer and time.monotonic() < self.capture.idle_at:
            self._check()
            if time.monotonic() - self._started_at > IDLE_DELAY_S and memory.available_bytes() < enough_bytes:
                return
            self._cancelled.wait(0.1)

    def _check(self) -> None:
        if self.is_cancelled:
            raise Abandoned

    def _tick(self) -> None:
        self._check()
        self._written_at = time.monotonic()
