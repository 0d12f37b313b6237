"""All journals that the server knows, and the notebook to which each run belongs."""

import asyncio
import logging
import time
from collections import defaultdict
from dataclasses import replace

from regent_jupyter.container.tasks import spawn
from regent_jupyter.kernels.server.host import RefusedError
from regent_jupyter.versions.version import is_within

from . import store
from .ledger import Ledger
from .losses import Fate, fate_of
from .merge import COMPLETE, DROPPED, Entry, is_behind, is_needed
from .mirror import Mirror, live_journal_ids, process_of
from .runs import Run

# After its kernel has ended, a journal stays this long for the supervisor's last flush and for pages that follow it.
LINGER_S = 60
# The limit for one that cannot be merged, or that waits for the user.
EXPIRY_S = 30 * 24 * 3600
# The limit for all of those, which the server holds in memory.
ENDED_BYTES = 256 << 20


class Journals:
    def __init__(self, log: logging.Logger) -> None:
        self.ledger = Ledger()
        # Notebooks that may lack the output of an unattended run.
        self.due: set[str] = set()
        self._log = log
        self._mirrors: dict[str, Mirror] = {}
        self._unmatched: set[str] = set()

    async def load(self) -> None:
        await self.ledger.load()
        self._add(await asyncio.to_thread(store.journal_ids))

    def discover(self) -> None:
        self._add(live_journal_ids())

    def runs(self, path: str) -> list[Run]:
        return sorted(self.runs_by_path().get(path, []), key=lambda run: run.requested_at)

    def runs_by_path(self) -> dict[str, list[Run]]:
        paths, found = self.ledger.paths(), defaultdict[str, list[Run]](list)
        for mirror in self._mirrors.values():
            for run in mirror.runs():
                found[paths.get(run.id, run.path)].append(run)
        return found

    def paths_below(self, top: str) -> list[str]:
        return sorted(path for path in self.runs_by_path().keys() | self.ledger.records.keys() if is_within(path, top))

    def paths_of(self, run_ids: set[str]) -> dict[str, str]:
        return {run.id: path for path, runs in self.runs_by_path().items() for run in runs if run.id in run_ids}

    def mirror_of(self, run_id: str) -> Mirror | None:
        return next((mirror for mirror in self._mirrors.values() if run_id in mirror), None)

    def losses(self, runs: list[Run]) -> list[tuple[Run, Fate]]:
        """Those of the runs whose results a lost kernel process has taken along, unless the user has dismissed them."""
        fates: dict[str, Fate] = {run.id: fate for mirror in self._mirrors.values() for run, fate in self._open_losses(mirror)}
        return [(run, fates[run.id]) for run in runs if run.id in fates]

    def may_have(self, run_id: str) -> bool:
        return any(not mirror.is_loaded or run_id in mirror for mirror in self._mirrors.values())

    async def refresh(self, top: str, timeout_s: float, is_purge: bool = False) -> bool:
        """Updates the journals of a notebook or folder. Returns whether all have answered in time."""
        self.discover()
        paths = self.ledger.paths()
        tasks = []
        for mirror in self._mirrors.values():
            concerned = {*(paths.get(run.id, run.path) for run in mirror.runs()), *(mirror.summary or {}).get("paths", [])}
            if not mirror.is_loaded or any(is_within(path, top) for path in concerned):
                tasks.append(spawn(self._refresh(mirror, is_purge)))
        if tasks:
            await asyncio.wait(tasks, timeout=timeout_s)
        return all(task.done() and task.result() for task in tasks)

    def refresh_due(self) -> None:
        for mirror in self._mirrors.values():
            is_flushing = mirror.ended_at is not None and time.time() - mirror.ended_at < LINGER_S / 6
            if (mirror.is_due or is_flushing) and not mirror.is_refreshing:
                spawn(self._refresh(mirror))

    async def sweep(self) -> None:
        """Removes journals that have served their purpose, and then the entries of runs that no journal has."""
        self._add(await asyncio.to_thread(store.journal_ids))
        now = time.time()
        current = [mirror for mirror in list(self._mirrors.values()) if await self._refresh(mirror)]
        room_bytes = ENDED_BYTES
        for mirror in sorted(current, key=lambda one: -one.written_at):
            if mirror.ended_at is None or now - mirror.ended_at < LINGER_S or process_of(mirror.kernel_id).is_starting:
                continue
            entries = self.ledger.entries()
            has_needed_run = self._open_losses(mirror) or any(is_needed(entries.get(run.id, Entry()), run) for run in mirror.runs())
            if has_needed_run and now - mirror.written_at <= EXPIRY_S and mirror.stored_bytes <= room_bytes:
                room_bytes -= mirror.stored_bytes
            else:
                await asyncio.to_thread(store.remove, mirror.id)
                del self._mirrors[mirror.id]
        if all(mirror.is_loaded and not mirror.has_failed for mirror in self._mirrors.values()):
            self._prune_ledger(now)

    def _open_losses(self, mirror: Mirror) -> list[tuple[Run, Fate]]:
        process = process_of(mirror.kernel_id)
        lost: list[tuple[Run, Fate]] = [(run, fate) for run in mirror.runs() if (fate := fate_of(run, process)) and fate != "restored"]
        entries = self.ledger.entries() if lost else {}
        return [(run, fate) for run, fate in lost if (entry := entries.get(run.id, Entry())).status != "dropped" and not entry.is_dismissed]

    def _prune_ledger(self, now: float) -> None:
        # A page can name a run before its journal does, so an entry goes only at the second sweep.
        unmatched = self.ledger.entries().keys() - {run.id for mirror in self._mirrors.values() for run in mirror.runs()}
        gone, self._unmatched = unmatched & self._unmatched, unmatched
        with_runs = self.runs_by_path()
        for path, record in list(self.ledger.records.items()):
            for run_id in gone & record.entries.keys():
                del record.entries[run_id]
            is_recent = record.stamp and now - record.stamp[0] < (EXPIRY_S if record.lineage else LINGER_S)
            if not (record.entries or record.intent or is_recent or path in with_runs):
                del self.ledger.records[path]

    def _add(self, journal_ids: set[str]) -> None:
        for journal_id in journal_ids - self._mirrors.keys():
            self._mirrors[journal_id] = Mirror(journal_id)

    async def _refresh(self, mirror: Mirror, is_purge: bool = False) -> bool:
        try:
            await mirror.refresh(self.ledger.entries(), is_purge)
        except (OSError, RefusedError) as error:
            if not mirror.has_failed:
                self._log.warning("Cannot read the output journal %s: %r", mirror.id, error)
            mirror.has_failed = True
            return False
        mirror.has_failed = False
        paths, entries, process = self.ledger.paths(), self.ledger.entries(), process_of(mirror.kernel_id)
        for run in mirror.runs():
            path, entry = paths.get(run.id, run.path), entries.get(run.id, Entry())
            # This verdict must outlast the process, which the user may restart.
            if entry.status != "dropped" and not entry.is_dismissed and fate_of(run, process) == "restored":
                entry = self.ledger.of(path).entries[run.id] = replace(entry, is_dismissed=True)
            # The supervisor has forgotten a replaced run of its own, but that of another kernel or container is in another journal.
            if self.mirror_of(run.replaces):
                self.ledger.assign(path, {run.replaces: DROPPED})
            if entry.revision == COMPLETE and run.state == "ended":
                self.ledger.of(path).entries[run.id] = replace(entry, revision=run.content_revision)
            elif not run.is_attended and is_behind(entry, run) and entry.status != "conflict":
                self.due.add(path)
        return True
