"""
The forked process that writes one snapshot. It sees the variables as they were at the fork, whatever later cells do.

It reports to the kernel in JSON lines of [kind, value]:

    variable    the name whose pickling code runs now, or null; the first null shows that the process has started
    large       the snapshot is too large to wait for
    saved       it is durable; the reasons for omitted variables
    unloadable  reasons for saved variables that a restore would fail on
    failed      why there is no snapshot
"""

import fcntl
import gc
import json
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import NoReturn

from regent_jupyter.container.share import is_outage

from . import memory
from .debugger import UntracedThread, stop_tracing
from .pickling import DEFINITIONS, Loader, Saver
from .records import Head, Snapshot, describe
from .store import Store

LOW_MEMORY = "not enough free memory"
LARGE_BYTES = 2 << 20
MEMORY_RESERVE_BYTES = 384 << 20
MEMORY_POLL_S = 0.02
# The end of the next cell supersedes a snapshot. So a deferred one waits until the kernel is idle, or that cell turns out to be long.
IDLE_DELAY_S, BUSY_DELAY_S = 1, 10
# A library that waits for its worker threads hangs after a fork.
STALL_S = 30
READ_ONLY_EVENTS = ("os.listdir", "os.scandir", "socket.gethostname")


class SideEffect(BaseException):
    """A trial load was about to act outside its process."""


def _refuse_side_effects(event: str, arguments: tuple) -> None:
    is_write = event == "open" and arguments[2] & (os.O_ACCMODE | os.O_CREAT)
    if is_write or (event.startswith(("os.", "shutil.", "socket.", "sqlite3.", "subprocess.")) and event not in READ_ONLY_EVENTS):
        raise SideEffect


@dataclass
class Job:
    head: Head
    variables: dict[str, object]
    # Variables to omit, with reasons.
    excluded: dict[str, str]
    # What the previous snapshot reported.
    problems: dict[str, str]
    is_deferred: bool
    is_kernel_idle: Callable[[], bool]
    deletes_expired: bool


class Writer:
    def __init__(self, store: Store, job: Job, pipe: int) -> None:
        self._store = store
        self._job = job
        self._pipe = pipe
        self._bytes = self._available_bytes = 0

    def run(self, kernel_pid: int) -> NoReturn:
        try:
            self._detach()
            self._available_bytes = memory.available_bytes()
            reserve = min(MEMORY_RESERVE_BYTES, self._available_bytes // 2)
            UntracedThread(target=self._watch, args=(kernel_pid, reserve), daemon=True).start()
            self._report("variable", None)
            self._store.sync_head()
            if self._job.is_deferred:
                self._defer(reserve)
            with self._store.local_path("lock").open("w") as lock:
                # A killed predecessor may still be in a system call on the share.
                fcntl.flock(lock, fcntl.LOCK_EX)
                self._write()
        except BaseException as error:
            self._report("failed", describe(error))
        finally:
            os._exit(0)

    def _defer(self, reserve_bytes: int) -> None:
        """A cell that is using up the memory would soon end this process, so the snapshot does not wait for it."""
        deadline = time.monotonic() + BUSY_DELAY_S
        enough_bytes = (self._available_bytes + reserve_bytes) // 2
        time.sleep(IDLE_DELAY_S)
        while not self._job.is_kernel_idle() and time.monotonic() < deadline and self._available_bytes > enough_bytes:
            time.sleep(0.1)

    def _detach(self) -> None:
        """Keeps this process from running the kernel's finalizers, moving its file offsets and holding its pipes, sockets and locks."""
        gc.disable()
        stop_tracing()
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        for number in (signal.SIGALRM, signal.SIGTERM):
            signal.signal(number, signal.SIG_DFL)
        # The numbers stay taken, so that an inherited file object fails instead of using one of our files.
        unusable = os.open(os.devnull, os.O_PATH)
        for descriptor in set(map(int, os.listdir("/proc/self/fd"))) - {self._pipe, unusable}:
            os.dup2(unusable, descriptor)

    def _watch(self, kernel_pid: int, reserve_bytes: int) -> None:
        """Each page that the kernel changes or frees stays allocated while this process lives."""
        try:
            at_least = self._available_bytes
            while os.getppid() == kernel_pid and at_least >= reserve_bytes:
                time.sleep(MEMORY_POLL_S)
                # The reserve is the most that a cell can use in one interval, so ample memory is measured less often.
                at_least -= MEMORY_RESERVE_BYTES
                if at_least < MEMORY_RESERVE_BYTES:
                    at_least = self._available_bytes = memory.available_bytes()
            self._report("failed", LOW_MEMORY)
        finally:
            os._exit(0)

    def _write(self) -> None:
        job, store = self._job, self._store
        previous = store.read_snapshot()
        snapshot = Snapshot(job.head, omitted=dict(job.excluded))
        saver = Saver(job.variables, self._write_chunks)
        sys.stdout = sys.stderr = open(os.devnull, "w")
        # Definitions come first, so that a class does not depend on one of its instances.
        for name, value in sorted(job.variables.items(), key=lambda item: not issubclass(type(item[1]), DEFINITIONS)):
            if name not in job.excluded:
                try:
                    with self._working_on(name):
                        snapshot.entries[name] = saver.save(name, value)
                except BaseException as error:
                    snapshot.omitted[name] = describe(error)
        try:
            store.write_snapshot(snapshot)
        except OSError:
            if previous.entries:
                store.delete_unused(previous)
            raise
        changed = {name for name, entry in snapshot.entries.items() if entry != previous.entries.get(name)}
        # A value stays unloadable until it or something that it needs has changed.
        suspects = job.problems.keys() & snapshot.entries.keys()
        unloadable = {name: job.problems[name] for name in suspects if not changed & snapshot.with_dependencies([name])}
        self._report("saved", snapshot.omitted | unloadable)
        with suppress(OSError):
            store.delete_unused(snapshot)
            if job.deletes_expired:
                store.delete_expired()
        self._verify(snapshot, changed | (suspects - unloadable.keys()))

    def _write_chunks(self, parts: list[memoryview]) -> list[str]:
        signal.alarm(0)
        before, self._bytes = self._bytes, self._bytes + sum(map(len, parts))
        if before <= LARGE_BYTES < self._bytes:
            self._report("large", None)
            os.nice(19)
        try:
            digests = self._store.write_chunks(parts)
        except OSError as error:
            if not is_outage(error):
                raise
            # A snapshot without this variable would replace one that has it.
            self._report("variable", None)
            self._report("failed", describe(error))
            os._exit(0)
        signal.alarm(STALL_S)
        return digests

    def _verify(self, snapshot: Snapshot, names: set[str]) -> None:
        """Loads small new values, so that the user hears of a broken one before it matters."""
        # Kept until the process exits, because the finalizer of a copy could delete what the original uses.
        self._loader = Loader(self._store, snapshot, self._working_on)
        sys.addaudithook(_refuse_side_effects)
        for name in snapshot.entries:
            if name not in names:
                continue
            if sum(snapshot.entries[other].size for other in snapshot.with_dependencies([name])) <= LARGE_BYTES:
                try:
                    self._loader.load(name)
                except SideEffect:
                    pass
                except BaseException as error:
                    self._report("unloadable", {name: f"it cannot be loaded: {describe(error)}"})

    @contextmanager
    def _working_on(self, name: str) -> Iterator[None]:
        self._report("variable", name)
        signal.alarm(STALL_S)
        try:
            yield
        finally:
            signal.alarm(0)
            self._report("variable", None)

    def _report(self, kind: str, value: object) -> None:
        os.write(self._pipe, json.dumps([kind, value]).encode() + b"\n")
