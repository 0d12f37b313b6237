"""Writes the output of unattended runs to their notebooks, in the background and before a notebook is read."""

import asyncio
import itertools
import time
from collections.abc import Iterable
from contextlib import nullcontext, suppress
from dataclasses import replace
from typing import Any
from weakref import WeakValueDictionary

from regent_jupyter.container.tasks import spawn
from regent_jupyter.kernels.server.registry import registry
from regent_jupyter.versions.interim import without_versions

from .journals import Journals
from .ledger import Record
from .merge import Entry, File, Merged, code_checksum, merge
from .notebook_file import ChangedError, NotebookFile, hash_of, present_stamp
from .runs import Run
from .writes import MergeWrite, merging

TICK_S, TICKS_PER_CHECK, TICKS_PER_SWEEP = 0.5, 10, 120
# After a failover, pages get this long to reconnect, and the share is left to their requests.
FIRST_MERGE_S = 3
# A large notebook is written less often.
PAUSE_S, BYTES_PER_S = 2, 500_000
RETRY_S = 10
# No request waits longer for the ledger or for a journal.
WAIT_S = 2


class Reconciler:
    def __init__(self, contents: Any) -> None:
        self.journals = Journals(contents.log)
        self.ledger = self.journals.ledger
        self._contents = contents
        self._loading: asyncio.Task[None] | None = None
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._not_before: dict[str, float] = {}
        self._errors: dict[str, str] = {}

    def start(self) -> None:
        """Only the Jupyter that serves may call this."""
        self._loading = spawn(self._load())

    async def is_ready(self) -> bool:
        if self._loading and not self._loading.done():
            await asyncio.wait([self._loading], timeout=WAIT_S)
        return self._loading is not None and self._loading.done()

    def lock(self, path: str) -> asyncio.Lock:
        """Held for every change of a notebook or of its record."""
        return self._locks.setdefault(path, asyncio.Lock())

    async def reconcile(self, path: str) -> None:
        """Needs the lock. A failure leaves the file as it is, and the runs in their journal."""
        self.journals.due.discard(path)
        try:
            await self._merge(path)
            self._errors.pop(path, None)
        except ChangedError:
            self._not_before[path] = time.monotonic() + PAUSE_S
            self.journals.due.add(path)
        except Exception as error:
            if self._errors.get(path) != repr(error):
                self._contents.log.warning("Cannot write kept outputs to %s: %r", path, error)
            self._errors[path], self._not_before[path] = repr(error), time.monotonic() + RETRY_S
            self.journals.due.add(path)

    async def save_ledger(self) -> None:
        """The next merge or sweep retries."""
        with suppress(OSError):
            await self.ledger.save()

    async def _load(self) -> None:
        while True:
            with suppress(OSError):
                await self.journals.load()
                # Until then, every kernel of a container that has not answered looks ended.
                if await registry.until_listed(RETRY_S):
                    break
            await asyncio.sleep(TICK_S)
        spawn(self._merge_forever())

    async def _merge_forever(self) -> None:
        await asyncio.sleep(FIRST_MERGE_S)
        sweep = None
        for tick in itertools.count(1):
            self.journals.discover()
            self.journals.refresh_due()
            if tick % TICKS_PER_SWEEP == 0 and (sweep is None or sweep.done()):
                sweep = spawn(self._sweep())
            if tick % TICKS_PER_CHECK == 0:
                await self._check_files("conflict")
            await asyncio.sleep(TICK_S)
            self._not_before = {path: at for path, at in self._not_before.items() if at > time.monotonic()}
            for path in self.journals.due - self._not_before.keys():
                # Its page may have come back.
                await self.journals.refresh(path, WAIT_S)
                async with self.lock(path):
                    await self.reconcile(path)

    async def _sweep(self) -> None:
        with suppress(OSError):
            await self.journals.sweep()
            await self.ledger.save()
            # Output that another program has removed from a file also leaves the journal.
            await self._check_files("placed")

    async def _check_files(self, status: str) -> None:
        """Schedules a merge of each notebook that has changed, and has a run with this status."""
        for path, record in list(self.ledger.records.items()):
            if any(entry.status == status for entry in record.entries.values()):
                with suppress(OSError):
                    if await asyncio.to_thread(present_stamp, self._contents._get_os_path(path)) != record.stamp:
                        self.journals.due.add(path)

    async def _merge(self, path: str) -> None:
        entries = self.ledger.entries()
        runs = [run for run in self.journals.runs(path) if entries.get(run.id, Entry()).status != "dropped"]
        if not runs:
            return
        os_path, record = self._contents._get_os_path(path), self.ledger.of(path)
        stamp = await asyncio.to_thread(present_stamp, os_path)
        try:
            file = await asyncio.to_thread(NotebookFile, os_path)
        except (FileNotFoundError, NotADirectoryError, IsADirectoryError, ValueError):
            _hold(record, runs, stamp)
        else:
            await self._merge_file(path, file, record, runs)
        # A sweep may have removed the record while it had no entry.
        self.ledger.records[path] = record
        await self.ledger.save()

    async def _merge_file(self, path: str, file: NotebookFile, record: Record, runs: list[Run]) -> None:
        record.resolve_intent(file.hash)
        _note_other_writers(record, file)
        state = File(file.notebook, file.hash, record.bases_of(file.hash), record.edited_at)
        merged = await asyncio.to_thread(merge, state, runs, dict(record.entries))
        if merged.written:
            await self._write(path, file, record, merged, is_final=all(run.state == "ended" for run in runs))
            self._not_before[path] = time.monotonic() + PAUSE_S + file.status.st_size / BYTES_PER_S
        else:
            record.entries = merged.entries
        if any(record.entries.get(run.id, Entry()).status == "dropped" for run in runs):
            spawn(self.journals.refresh(path, WAIT_S))

    async def _write(self, path: str, file: NotebookFile, record: Record, merged: Merged, is_final: bool) -> None:
        contents = self._contents
        if not file.is_writable:
            raise PermissionError("the file is read-only")
        # Jupytext takes the code from the text half of a pair, which git or an editor may have changed.
        if contents.is_extended and code_checksum(await contents.read_unmerged(path)) != code_checksum(file.notebook):
            raise ValueError("a paired file has other code")
        before = record.lineage or {"origin": file.hash, "modified": file.stamp[0], "runs": {}, "isFinal": True}
        runs = before["runs"] | {run.cell_id: [run.id, run.content_revision] for run in merged.written}

        async def replace_file(content: bytes) -> None:
            lineage = before | {"hash": hash_of(content), "runs": runs, "isFinal": is_final}
            record.intent = Record(merged.entries_in(lineage["hash"]), lineage=lineage)
            await self.ledger.save()
            record.stamp = await asyncio.to_thread(file.replace, content, contents._keep_previous(file.path))
            record.resolve_intent(lineage["hash"])

        own_cells = {entry.index for entry in merged.entries.values() if entry.status == "placed" and entry.is_trusted}
        notebook = await asyncio.to_thread(file.with_trust, contents.notary, merged.notebook, own_cells)
        # The states in the middle of a run would push others out of the history and of the signature store.
        with merging(MergeWrite(file.path, replace_file)), nullcontext() if is_final else without_versions():
            await contents.save_merged(notebook, path)
        if not before["isFinal"] and record.lineage and record.lineage["hash"] != file.hash:
            await asyncio.to_thread(contents.notary.unsign, file.notebook)


def _hold(record: Record, runs: Iterable[Run], stamp: list[float] | None) -> None:
    """The file is missing, damaged, or a text notebook, which cannot store outputs."""
    record.stamp = stamp
    for run in runs:
        record.entries[run.id] = replace(record.entries.get(run.id, Entry()), status="conflict")


def _note_other_writers(record: Record, file: NotebookFile) -> None:
    if record.lineage is None or record.lineage["hash"] != file.hash:
        record.lineage = None
        if record.stamp != file.stamp:
            # `mv` and `cp -p` keep an old modification time, and an archive can have one in the future.
            record.edited_at = file.status.st_ctime if record.stamp else min(file.status.st_mtime, file.status.st_ctime)
    record.stamp = file.stamp
