"""The kernel's handle on a snapshot process."""

import json
import os
import posix
import select
import signal
import threading
import warnings
from collections.abc import Callable
from contextlib import suppress

from .debugger import UntracedThread
from .store import Store
from .writer import STALL_S, Job, Writer


class Attempt:
    def __init__(self, store: Store, job: Job, on_exit: Callable[["Attempt"], None]) -> None:
        """Forks. `on_exit` is called in another thread."""
        self.sequence = job.head.sequence
        self.is_saved = self.is_large = self.is_cancelled = self.overlapped_cell = False
        self.problems: dict[str, str] = {}
        # If the process exits early: why, and at which variable.
        self.failure = "pickling crashed or hung"
        self.variable: str | None = None
        self.finished = threading.Event()
        self.finished_or_large = threading.Event()
        self._has_exited = False
        kernel_pid = os.getpid()
        reader, writer = os.pipe()
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", DeprecationWarning)
                # The debugger replaces os.fork with one whose child waits for a client.
                self._pid = posix.fork()
            if self._pid == 0:
                Writer(store, job, writer).run(kernel_pid)
        except OSError:
            os.close(reader)
            raise
        finally:
            # An interrupt can reach the child before it ignores SIGINT.
            if os.getpid() != kernel_pid:
                os._exit(1)
            os.close(writer)
        UntracedThread(target=self._follow, args=(reader, on_exit), name="regent-checkpoint", daemon=True).start()

    def cancel(self) -> None:
        self.is_cancelled = True
        if not self._has_exited:
            with suppress(ProcessLookupError):
                os.kill(self._pid, signal.SIGKILL)

    def _follow(self, pipe: int, on_exit: Callable[["Attempt"], None]) -> None:
        first_report = select.poll()
        first_report.register(pipe, select.POLLIN)
        if not first_report.poll(1000 * STALL_S):
            self.failure = "the saving process hung at its start"
            with suppress(ProcessLookupError):
                os.kill(self._pid, signal.SIGKILL)
        with open(pipe, "rb") as lines, suppress(ValueError):
            for kind, value in map(json.loads, lines):
                if kind == "variable":
                    self.variable = value
                elif kind == "large":
                    self.is_large = True
                    self.finished_or_large.set()
                elif kind == "failed":
                    self.failure = value
                else:
                    self.is_saved = True
                    self.problems |= value
        self._has_exited = True
        with suppress(ChildProcessError):
            os.waitpid(self._pid, 0)
        try:
            on_exit(self)
        finally:
            self.finished.set()
            self.finished_or_large.set()
