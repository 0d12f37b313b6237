"""
Pickles the variables inside the kernel, where the libraries' thread pools exist.

One thread takes the variables in turn. If one is slow, another thread continues with the rest.
"""

import contextvars
import functools
import heapq
import math
import pickle
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from regent_jupyter.container.share import is_outage

from .drafts import Draft, Recording
from .headroom import Headroom
from .hooks import UnknownHook
from .mappings import MappedFile, Mappings
from .namespace import has_background_code
from .pickling import DEFINITIONS, Saver
from .records import HOOK, LOW_MEMORY, STALLED, describe
from .task import WAIT_S, Abandoned, Postponed, Stage, Task, running
from .threads import start_thread

SLOW_S = 0.25
ALONE_S = 10
IDLE_DELAY_S = 1
# A smaller variable is never slow, even if a garbage collection or an import fell into its time.
QUICK_BYTES = 32 << 10
# A variable with more shared memory is written from where it is, which a cell interrupts.
SHARED_COPY_BYTES = 256 << 20


@dataclass
class Rules:
    # Variables to omit, with reasons.
    excluded: dict[str, str]
    # Variables that wait for an idle kernel.
    slow: set[str]
    # A variable is given up after this long without progress.
    stall_s: float
    # Whether the kernel is about to be stopped, so that the last stage may risk its life.
    is_final: bool = False
    # Only if the user or a planned move has asked for the save.
    runs_unknown_code: bool = False
    # A variable that needs more processor time waits for an idle kernel.
    quick_s: float = math.inf


class Capture:
    def __init__(
        self, variables: dict[str, object], rules: Rules, prepare: Callable[[Task], None], write_chunk: Callable[[memoryview], str]
    ) -> None:
        """`prepare` runs before each variable, in its thread. Only the last stage uses `write_chunk`."""
        self.has_background_code = has_background_code()
        # The global names that each pickled variable can reach.
        self.reaches: dict[str, set[str]] = {}
        # Each variable that has read from a read-only mapping, with the file.
        self.mapped: set[tuple[str, MappedFile]] = set()
        self.failures = dict(rules.excluded)
        self.seconds: dict[str, float] = {}
        # The processor time of each variable, which is a lower bound unless it has a draft.
        self.costs: dict[str, float] = {}
        self.changed = threading.Event()
        self._variables, self._rules, self._prepare, self._write_chunk = variables, rules, prepare, write_chunk
        self._saver, self._headroom, self._mappings = Saver(variables, rules.runs_unknown_code), Headroom(), Mappings()
        self._may_read_shared = True
        self._context = contextvars.copy_context()
        self.idle_at = time.monotonic() + IDLE_DELAY_S
        self._lock = threading.RLock()
        self._tasks: dict[Task, Draft | None] = {}
        self._drafts: dict[str, Draft] = {}
        # Variables to retry in the kernel's own thread, or None once that thread has stopped waiting.
        self._retries: list[str] | None = []
        # Definitions come first, so that a class does not depend on one of its instances.
        names = sorted(variables, key=lambda name: not issubclass(type(variables[name]), DEFINITIONS))
        self._order = {name: index for index, name in enumerate(names) if name not in rules.excluded}
        self._queue = sorted((Stage.IDLE if name in rules.slow else Stage.PLAIN, index, name) for name, index in self._order.items())

    @property
    def tasks(self) -> list[Task]:
        return list(self._tasks)

    @property
    def errors(self) -> dict[str, str]:
        """The failures that no later stage can repair."""
        return {name: reason for name, reason in list(self.failures.items()) if reason != LOW_MEMORY}

    def has_finished(self, stage: Stage) -> bool:
        with self._lock:
            return not (self._retries or (self._queue and self._queue[0][0] <= stage) or any(task.stage <= stage for task in self._tasks))

    def poll(self) -> None:
        """Gives up on stalled variables, and starts a thread if one is due."""
        with self._lock:
            for task in self.tasks:
                if time.monotonic() - task.progressed_at > self._rules.stall_s:
                    self._end(task, STALLED)
        if task := self._next():
            start_thread("regent-pickle", self._context.copy().run, self._work, task)

    def take(self) -> dict[str, Draft]:
        with self._lock:
            drafts, self._drafts = self._drafts, {}
            return drafts

    def retry_here(self) -> None:
        """Some objects work only in the thread that created them, such as one that reads from an SQLite connection."""
        with self._lock:
            if not self._retries:
                return
            task = self._add_task(self._retries.pop(), Stage.CUSTOM)
        self._run(task, is_retry=True)
        self.changed.set()

    def end_retries(self) -> None:
        with self._lock:
            self._retries = None

    def abandon_shared(self) -> None:
        """Precedes a cell, which may change shared memory through any name or process."""
        with self._lock:
            self._may_read_shared = False
            for task in self.tasks:
                if task.shared_bytes:
                    self._end(task)
        self.changed.set()

    def stop(self) -> None:
        """Abandons the remaining variables, and releases the notebook's objects."""
        with self._lock:
            self._interrupt_stalled()
            self._retries, self._queue, self._variables = None, [], {}
            for task in self.tasks:
                self._end(task)
            self._saver.close()
        self.changed.set()

    def _interrupt_stalled(self) -> None:
        """An endless loop would slow the kernel down for good. That of a pending variable stays, or the next save would enter it again."""
        pending = {name for *_, name in self._queue} | {task.name for task in self._tasks}
        for task in list(running):
            if task.is_abandoned and task.name not in pending and time.monotonic() - task.progressed_at > self._rules.stall_s:
                task.interrupt()

    def _next(self) -> Task | None:
        with self._lock:
            if not self._queue:
                return None
            (stage, _, name), now = self._queue[0], time.monotonic()
            delay_s = ALONE_S if stage is Stage.ALONE else SLOW_S * len(self._tasks)
            if (stage is Stage.IDLE and now < self.idle_at) or any(now - task.started_at < delay_s for task in self._tasks):
                return None
            heapq.heappop(self._queue)
            return self._add_task(name, stage)

    def _add_task(self, name: str, stage: Stage) -> Task:
        task = Task(name, stage, self._headroom, ignores_memory=self._rules.is_final and stage is Stage.ALONE)
        self._tasks[task] = None
        return task

    def _work(self, task: Task | None) -> None:
        while task:
            self._run(task, is_retry=False)
            task = self._next()
        self.changed.set()

    def _run(self, task: Task, is_retry: bool) -> None:
        try:
            self._prepare(task)
            task.begin()
            try:
                self._pickle(task, copies_containers=self.has_background_code)
            except RuntimeError as error:
                if "during iteration" not in str(error):
                    raise
                self._pickle(task, copies_containers=True)
        except BaseException as error:
            with self._lock:
                if not task.is_abandoned:
                    self._fail(task, error, is_retry)
            if is_retry and isinstance(error, KeyboardInterrupt):
                raise
        finally:
            running.discard(task)

    def _pickle(self, task: Task, copies_containers: bool) -> None:
        with self._lock:
            if task.is_abandoned:
                raise Abandoned
            write_chunk = self._write_chunk if task.stage is Stage.ALONE else None
            hooks = (functools.partial(self._tick, task), functools.partial(self._claim_if_shared, task), write_chunk)
            draft = self._tasks[task] = Draft(Recording(*hooks), Recording(*hooks))
            value = self._variables[task.name]
        objects = self._saver.dump(value, draft, task, copies_containers)
        with self._lock:
            if task.is_abandoned:
                raise Abandoned
            if not self._saver.register(task.name, objects):
                raise Postponed(task.stage)
            draft.is_volatile |= task.shared_bytes > 0
            draft.files = {file for name, file in self.mapped if name == task.name}
            self.costs[task.name] = task.cpu_s if draft.size > QUICK_BYTES else 0
            self._drafts[task.name], self._tasks[task] = draft, None
            self.reaches[task.name] = draft.needs | draft.uses
            self.failures.pop(task.name, None)
            self._end(task)

    def _tick(self, task: Task) -> None:
        # Pickling would compete with a cell for the interpreter.
        while task.stage is Stage.IDLE and not task.is_abandoned and time.monotonic() < self.idle_at:
            time.sleep(WAIT_S)
        task.tick()
        if task.stage < Stage.IDLE and task.stepped_s > self._rules.quick_s:
            self.costs[task.name] = task.cpu_s
            raise Postponed(Stage.IDLE)

    def _claim_if_shared(self, task: Task, view: memoryview) -> bool:
        files = {self._mappings.read_only_file(each, self._may_read_shared) for each in self._mappings.find(view)}
        if not files:
            return False
        with self._lock:
            if None not in files and self._may_read_shared:
                self.mapped |= {(task.name, file) for file in files if file}
            if all((task.name, file) in self.mapped for file in files):
                return False
            task.shared_bytes += len(view)
            if not (self._may_read_shared or task.is_abandoned):
                self._end(task)
        if task.stage < Stage.ALONE and task.shared_bytes > SHARED_COPY_BYTES:
            raise Postponed(Stage.ALONE)
        task.allocate(0 if task.stage is Stage.ALONE else len(view))
        return True

    def _fail(self, task: Task, error: BaseException, is_retry: bool) -> None:
        if isinstance(error, Postponed):
            self._end(task)
            heapq.heappush(self._queue, (error.stage, self._order[task.name], task.name))
        elif isinstance(error, UnknownHook):
            self._end(task, HOOK)
        elif isinstance(error, MemoryError):
            self._end(task, LOW_MEMORY)
            if task.stage < Stage.ALONE:
                heapq.heappush(self._queue, (Stage.ALONE, self._order[task.name], task.name))
        elif task.stage is Stage.ALONE and isinstance(error, OSError) and is_outage(error):
            # The variable keeps its previous entry.
            self._end(task)
        else:
            reason = type(error).__name__
            with suppress(Exception):
                reason = describe(error)
            self._end(task, reason)
            is_conclusive = is_retry or isinstance(error, pickle.PicklingError | TypeError | KeyboardInterrupt)
            if self._retries is not None and task.stage > Stage.PLAIN and self.seconds[task.name] < SLOW_S and not is_conclusive:
                self._retries.append(task.name)

    def _end(self, task: Task, failure: str | None = None) -> None:
        task.is_abandoned = True
        self.seconds[task.name] = max(0, time.monotonic() - task.started_at)
        if unfinished := self._tasks.pop(task):
            unfinished.drop()
        if failure:
            self.failures[task.name] = failure
