"""Jupyter's contents API with kept outputs. The field `regent_outputs` of a model is for the page's plugin (contents.ts)."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from typing import Any

from tornado.web import HTTPError

from regent_contents import Model
from regent_kernels.tasks import spawn
from regent_settings import keeps_outputs
from regent_versions.manager import VersionedContentsManager

from .ledger import Record
from .merge import DROPPED, PARTIAL, Entry, is_in_place, saved_entries
from .notebook_file import normalized, stamp_of
from .reconciler import WAIT_S, Reconciler
from .runs import key_of

FIELD = "regent_outputs"
PURGE_TIMEOUT_S = 20


class OutputsContentsManager(VersionedContentsManager):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.reconciler = Reconciler(self)
        self._journals, self._ledger = self.reconciler.journals, self.reconciler.ledger

    async def get(
        self, path: str, content: bool = True, type: str | None = None, format: str | None = None, require_hash: bool = False
    ) -> Model:
        key = key_of(path)
        if not ((content or require_hash) and (type == "notebook" or key.endswith(".ipynb"))):
            return await super().get(path, content, type, format, require_hash)
        merges = await self.reconciler.is_ready() and content
        if merges:
            await self._journals.refresh(key, WAIT_S)
        async with self.reconciler.lock(key):
            if merges:
                await self.reconciler.reconcile(key)
            model = await super().get(path, content, type, format, require_hash)
            return {**model, FIELD: self._describe(key, model)} if require_hash and keeps_outputs() else model

    async def save(self, model: Model, path: str = "") -> Model:
        key, shown = key_of(path), model.get(FIELD)
        names_runs = isinstance(shown, dict) and model.get("type") == "notebook" and await self.reconciler.is_ready()
        async with self.reconciler.lock(key):
            saved = await super().save(model, path)
            if names_runs:
                # Jupyter also saves an invalid notebook.
                with suppress(ValueError):
                    await self._record_save(key, model, saved)
        return saved

    async def rename_file(self, old_path: str, new_path: str) -> None:
        old, new = key_of(old_path), key_of(new_path)
        async with self._holding(old) as paths:
            await super().rename_file(old_path, new_path)
            for path in paths:
                entries = {run.id: Entry() for run in self._journals.runs(path)}
                record, target = self._ledger.records.pop(path, Record()), new + path.removeprefix(old)
                self._drop_runs(target)
                self._ledger.records[target] = replace(record, entries=self._ledger.of(target).entries | entries | record.entries)
                self._journals.due.add(target)

    async def delete_file(self, path: str) -> None:
        async with self._holding(key_of(path), merges=True) as paths:
            await super().delete_file(path)
            for one in paths:
                self._drop_runs(one)
        if paths:
            spawn(self._journals.refresh(key_of(path), WAIT_S))

    async def restore_version(self, path: str, version_id: str, target: str) -> str | None:
        async with self._holding(key_of(target), merges=True):
            return await super().restore_version(path, version_id, target)

    async def purge_history(self, path: str) -> None:
        top = self.history_path(path)
        is_complete = await self.reconciler.is_ready() and await self._journals.refresh(top, PURGE_TIMEOUT_S)
        async with self._holding(top, merges=True) as paths:
            await super().purge_history(path)
            for one in paths:
                self._drop_runs(one)
        if not (is_complete and await self._journals.refresh(top, PURGE_TIMEOUT_S)):
            raise HTTPError(503, "The versions are purged, but a journal of kept outputs is not reachable. Try again.")

    @asynccontextmanager
    async def _holding(self, top: str, merges: bool = False) -> AsyncGenerator[list[str]]:
        """Locks the notebooks at or below `top` that have runs, and yields their paths."""
        paths = []
        if await self.reconciler.is_ready():
            await self._journals.refresh(top, WAIT_S)
            paths = self._journals.paths_below(top)
        async with AsyncExitStack() as locks:
            for path in paths:
                await locks.enter_async_context(self.reconciler.lock(path))
                if merges:
                    await self.reconciler.reconcile(path)
            yield paths
        if paths:
            await self.reconciler.save_ledger()

    def _drop_runs(self, path: str) -> None:
        self._ledger.of(path).entries.update({run.id: DROPPED for run in self._journals.runs(path)})

    def _describe(self, path: str, model: Model) -> Model:
        record = self._ledger.records.get(path, Record())
        lineages = (record.lineage, record.intent and record.intent.lineage)
        if lineage := next((one for one in lineages if one and one["hash"] == model.get("hash")), None):
            kept = {run_id for run_id, entry in record.entries.items() if entry.status != "dropped" and self._journals.may_have(run_id)}
            runs = {run_id: PARTIAL if run_id in kept else revision for run_id, revision in lineage["runs"].values()}
            lineage = {"origin": lineage["origin"], "modifiedMs": lineage["modified"] * 1000, "runs": runs}
        is_current = isinstance(model["content"], dict) and record.stamp == stamp_of(model["last_modified"], model["size"])
        entries = {run.id: record.entries.get(run.id, Entry()) for run in self._journals.runs(path)} if is_current else {}
        placed = {run_id: [entry.index, entry.revision] for run_id, entry in entries.items() if is_in_place(entry, model["content"])}
        return {"lineage": lineage, "placed": placed}

    async def _record_save(self, path: str, model: Model, saved: Model) -> None:
        entries = dict(self._ledger.of(path).entries)
        if model[FIELD]:
            entries = await asyncio.to_thread(lambda: saved_entries(normalized(model["content"]), model[FIELD], entries))
        stamp = stamp_of(saved["last_modified"], saved["size"])
        self._ledger.records[path] = Record(entries, stamp, self._ledger.of(path).edited_at, saved_at=stamp[0])
        if entries:
            spawn(self._finish_save(path))

    async def _finish_save(self, path: str) -> None:
        """The save does not wait for this. If Jupyter dies first, it counts as that of another program, which also wins."""
        await self.reconciler.save_ledger()
        await self._journals.refresh(path, WAIT_S)
