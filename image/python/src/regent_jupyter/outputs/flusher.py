"""Copies a supervisor's journal to the share in batches, in case the container dies. No cell waits for it."""

import asyncio
import logging
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from regent_jupyter.container.tasks import spawn

from . import store
from .journal import Journal
from .runs import Json

FLUSH_S = 2
# A request is written sooner, because a page cannot offer a lost cell of which nobody knows.
REQUEST_FLUSH_S = 0.2
# The file is rewritten when its updates exceed its first line by this much.
SLACK_BYTES = 4 << 20
# It is also rewritten to erase what the user has removed, but a large one less often.
ERASING_BYTES_PER_S = 2 << 20
log = logging.getLogger("kernels")
# A share that hangs must not occupy the threads that start kernels.
_threads = ThreadPoolExecutor(2)


class Flusher:
    def __init__(self, kernel_id: str, report: Callable[[], None]) -> None:
        """`report` sends `summary` to Jupyter."""
        self.journal = Journal(self._schedule)
        self._id = f"{kernel_id}.{uuid.uuid4().hex[:12]}"
        self._report = report
        self._is_scheduled = self._is_hastened = self._has_failed = False
        self._flushed = self._room_bytes = self._due = self._erasures = 0
        self._next_erasure_at = 0.0
        self._task: asyncio.Task[None] | None = None

    def summary(self) -> Json | None:
        """`due` grows when there is something to merge."""
        return {"id": self._id, "paths": list(self.journal.paths), "due": self._due} if self.journal.paths else None

    @property
    def has_erasures(self) -> bool:
        """Whether the file's earlier lines may have something that the journal has forgotten."""
        return self._erasures != self.journal.erasures

    def flush(self, erases: bool = True) -> asyncio.Task[None]:
        """The task ends when the share has the present state, or has failed."""
        self._task = spawn(self._write(self._task, erases))
        return self._task

    def hasten(self) -> None:
        if not self._is_hastened:
            self._is_hastened = True
            asyncio.get_running_loop().call_later(REQUEST_FLUSH_S, self._on_early_timer)

    def _on_early_timer(self) -> None:
        self._is_hastened = False
        if self._task is None or self._task.done():
            self.flush(erases=False)
        else:
            self.hasten()

    def _schedule(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            asyncio.get_running_loop().call_later(FLUSH_S, self._on_timer)

    def _on_timer(self) -> None:
        self._is_scheduled = False
        if self._due != self.journal.unattended_revision:
            self._due = self.journal.unattended_revision
            self._report()
        if self._task is None or self._task.done():
            self.flush(erases=time.monotonic() >= self._next_erasure_at)
        else:
            self._schedule()

    async def _write(self, previous: asyncio.Task[None] | None, erases: bool) -> None:
        if previous:
            await asyncio.wait([previous])
        if self.has_erasures and not erases:
            self._schedule()
        erases, erasures = erases and self.has_erasures, self.journal.erasures
        if self._flushed == self.journal.runs.revision and not erases:
            return
        rewrites = erases or self._has_failed or self._room_bytes <= 0
        update = self.journal.runs.update_since(0 if rewrites else self._flushed)
        try:
            size = await asyncio.wrap_future(_threads.submit(store.replace if rewrites else store.append, self._id, update))
        except OSError as error:
            if not self._has_failed:
                log.warning("cannot write the output journal %s, and will retry: %s", self._id, error)
            self._has_failed = True
            self._schedule()
            return
        self._flushed, self._has_failed = update["revision"], False
        self._room_bytes = size + SLACK_BYTES if rewrites else self._room_bytes - size
        if rewrites:
            self._erasures, self._next_erasure_at = erasures, time.monotonic() + size / ERASING_BYTES_PER_S
