"""The server's copy of one journal: from the supervisor while its kernel exists, and afterwards from the share."""

import asyncio
import time
from dataclasses import replace

from regent_jupyter.kernels.server.registry import registry

from . import store
from .losses import Process
from .merge import Entry
from .runs import Json, Run, Runs

CALL_TIMEOUT_S = 20


def live_journal_ids() -> set[str]:
    return {summary["id"] for kernel_id in registry.records if (summary := (registry.state(kernel_id) or {}).get("journal"))}


def process_of(kernel_id: str) -> Process:
    if kernel_id not in registry.records:
        return Process()
    # A supervisor of 0.8.0 reports no process.
    process = (registry.state(kernel_id) or {"process": None}).get("process", {})
    if process is None:
        return Process(is_starting=True)
    return Process(process["id"], is_recovery=process["isRecovery"], restore=process["restore"]) if process else Process()


class Mirror:
    def __init__(self, journal_id: str) -> None:
        self.id = journal_id
        self.kernel_id = journal_id.rpartition(".")[0]
        self.is_loaded = self.has_failed = False
        # When this Jupyter found the kernel gone.
        self.ended_at: float | None = None
        self._runs = Runs()
        self._stamp: tuple[float, int] | None = None
        self._lock = asyncio.Lock()

    def __contains__(self, run_id: str) -> bool:
        return run_id in self._runs.by_id

    @property
    def summary(self) -> Json | None:
        summary = (registry.state(self.kernel_id) or {}).get("journal")
        return summary if summary and summary["id"] == self.id else None

    @property
    def has_ended(self) -> bool:
        """A container that merely does not answer keeps its journals."""
        is_known = self.kernel_id not in registry.records or registry.is_lost(self.kernel_id) or registry.state(self.kernel_id) is not None
        return is_known and self.summary is None

    @property
    def is_refreshing(self) -> bool:
        return self._lock.locked()

    @property
    def is_due(self) -> bool:
        if summary := self.summary:
            return not self.is_loaded or summary["due"] > self._runs.revision
        return self.has_ended and self.ended_at is None

    @property
    def written_at(self) -> float:
        return self._stamp[0] if self._stamp else self.ended_at or time.time()

    @property
    def stored_bytes(self) -> int:
        return self._stamp[1] if self._stamp else 0

    def runs(self) -> list[Run]:
        runs = list(self._runs.by_id.values())
        return runs if self.ended_at is None else list(map(_without_kernel, runs))

    async def refresh(self, entries: dict[str, Entry], is_purge: bool) -> None:
        """Also erases dropped runs and cleared output from the journal. Only a purge waits until the share lacks them. Raises OSError."""
        async with self._lock:
            dropped = [run_id for run_id, entry in entries.items() if entry.status == "dropped"]
            if self.summary:
                own = {run_id: entries[run_id] for run_id in self._runs.by_id if run_id in entries}
                stored = {run_id: entry.revision for run_id, entry in own.items()}
                cleared = {run_id: entry.cleared for run_id, entry in own.items() if entry.cleared}
                request = {"since": self._runs.revision, "dropped": dropped, "stored": stored, "cleared": cleared, "canWait": not is_purge}
                update = await self.call("journal", request)
                if update:
                    self._runs, self.is_loaded, self.ended_at = self._runs.updated(update), True, None
            elif self.has_ended:
                self._runs = await asyncio.to_thread(self._read, set(dropped))
                self.is_loaded, self.ended_at = True, self.ended_at or time.time()
            else:
                raise ConnectionError("its container has not answered")

    async def call(self, method: str, request: Json) -> Json | None:
        async with asyncio.timeout(CALL_TIMEOUT_S):
            return await registry.ask(self.kernel_id, method, request)

    def _read(self, dropped: set[str]) -> Runs:
        runs = self._runs
        if (stamp := store.stamp(self.id)) != self._stamp:
            runs = max(runs, store.read(self.id), key=lambda one: one.revision)
        if dropped & runs.by_id.keys():
            runs = Runs({run_id: run for run_id, run in runs.by_id.items() if run_id not in dropped}, runs.revision)
            store.replace(self.id, runs.update_since(0))
        self._stamp = stamp
        return runs


def _without_kernel(run: Run) -> Run:
    if run.state != "ended":
        run = replace(run, state="ended", lost=run.lost or run.state, is_stale=True)
    return replace(run, is_attended=False, prompt=None)
