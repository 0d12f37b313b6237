"""Jupyter's contents API with kept outputs. A model's fields `regent_outputs` and `regent_base` are for the page's plugin (contents.ts)."""

import asyncio
import time
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, override

from tornado.web import HTTPError

from regent_jupyter.container.settings import keeps_outputs
from regent_jupyter.container.tasks import spawn
from regent_jupyter.contents.manager import Model
from regent_jupyter.jobs.relay import follow_rename

from .ledger import Record
from .merge import DROPPED, PARTIAL, Entry, File, positions, saved_entries
from .notebook_file import normalized, stamp_of
from .reconciler import WAIT_S, Reconciler
from .runs import Json, key_of
from .writes import MergeWritingContentsManager, hashing

FIELD, BASE_FIELD = "regent_outputs", "regent_base"
# Carries the hash of the file itself through a subclass. Jupytext replaces `hash` with that of a pair.
FILE_HASH = "regent_file_hash"
PURGE_TIMEOUT_S = 20


class OutputsContentsManager(MergeWritingContentsManager):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.reconciler = Reconciler(self)
        self._journals, self._ledger = self.reconciler.journals, self.reconciler.ledger
        # Jupytext derives a class from this one, which rebuilds models without their extra fields. Kept outputs must therefore wrap the
        # methods of the most derived class.
        self._derived_get, self._derived_save = self.get, self.save
        self.get, self.save = self._get_with_outputs, self._save_with_outputs

    @property
    def is_extended(self) -> bool:
        return type(self) is not OutputsContentsManager

    @override
    async def get(
        self, path: str, content: bool = True, type: str | None = None, format: str | None = None, require_hash: bool = False
    ) -> Model:
        model = await super().get(path, content, type, format, require_hash)
        return {**model, FILE_HASH: model.get("hash")} if require_hash else model

    async def read_unmerged(self, path: str) -> Json:
        return (await self._derived_get(path, type="notebook"))["content"]

    async def save_merged(self, notebook: Json, path: str) -> None:
        await self._derived_save({"type": "notebook", "format": "json", "content": notebook}, path)

    @override
    async def rename_file(self, old_path: str, new_path: str) -> None:
        old, new = key_of(old_path), key_of(new_path)
        async with self._holding(old) as paths:
            await super().rename_file(old_path, new_path)
            for path in paths:
                entries = {run.id: Entry() for run in self._journals.runs(path)}
                record, target = self._ledger.records.pop(path, Record()), new + path.removeprefix(old)
                self._ledger.records[target] = replace(record, entries=self._ledger.of(target).entries | entries | record.entries)
                self._journals.due.add(target)
        await follow_rename(old, new)

    @override
    async def delete_file(self, path: str) -> None:
        async with self._holding(key_of(path), merges=True) as paths:
            await super().delete_file(path)
            for one in paths:
                self._drop_runs(one)
        if paths:
            spawn(self._journals.refresh(key_of(path), WAIT_S))

    @override
    async def restore_version(self, path: str, version_id: str, target: str) -> str | None:
        async with self._holding(key_of(target), merges=True):
            return await super().restore_version(path, version_id, target)

    @override
    async def purge_history(self, path: str) -> None:
        top = self.history_path(path)
        is_complete = await self.reconciler.is_ready() and await self._journals.refresh(top, PURGE_TIMEOUT_S)
        async with self._holding(top, merges=True) as paths:
            await super().purge_history(path)
            for one in paths:
                self._drop_runs(one)
        if not (is_complete and await self._journals.refresh(top, PURGE_TIMEOUT_S, is_purge=True)):
            raise HTTPError(503, "The versions are purged, but a journal of kept outputs is not reachable. Try again.")

    async def _get_with_outputs(
        self,
        path: str,
        content: bool = True,
        type: str | None = None,
        format: str | None = None,
        require_hash: bool = False,
        **options: Any,
    ) -> Model:
        """`options` are those that a subclass adds."""
        key = key_of(path)
        get = partial(self._derived_get, path, content=content, type=type, format=format, require_hash=require_hash, **options)
        if not ((content or require_hash) and (type == "notebook" or key.endswith(".ipynb") or key in self._ledger.records)):
            model = await get()
            model.pop(FILE_HASH, None)
            return model
        merges = await self.reconciler.is_ready() and content
        if merges:
            await self._journals.refresh(key, WAIT_S)
        async with self.reconciler.lock(key):
            if merges:
                await self.reconciler.reconcile(key)
            model = await get()
            file_hash = model.pop(FILE_HASH, None)
            return {**model, FIELD: self._describe(key, model, file_hash)} if file_hash and keeps_outputs() else model

    async def _save_with_outputs(self, model: Model, path: str = "") -> Model:
        key, shown = key_of(path), model.get(FIELD)
        is_from_page = isinstance(shown, dict) and model.get("type") == "notebook"
        names_runs = is_from_page and await self.reconciler.is_ready()
        async with self.reconciler.lock(key):
            if not is_from_page:
                return await self._derived_save(model, path)
            with hashing() as hashes:
                saved = await self._derived_save(model, path)
            file_hash = hashes.get(self._get_os_path(path.strip("/")))
            if file_hash and names_runs:
                # Jupyter also saves an invalid notebook.
                with suppress(ValueError):
                    await self._record_save(key, model, saved, file_hash)
        return {**saved, BASE_FIELD: file_hash}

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

    def _describe(self, path: str, model: Model, file_hash: str) -> Model:
        record = self._ledger.records.get(path, Record())
        if lineage := record.lineage_of(file_hash):
            kept = {run_id for run_id, entry in record.entries.items() if entry.status != "dropped" and self._journals.may_have(run_id)}
            runs = {run_id: PARTIAL if run_id in kept else revision for run_id, revision in lineage["runs"].values()}
            # The hash of a Jupytext pair is the concatenation of its files' hashes.
            origin = model["hash"].replace(file_hash, lineage["origin"])
            lineage = {"origin": origin, "modifiedMs": lineage["modified"] * 1000, "runs": runs}
        entries = {run.id: record.entries.get(run.id, Entry()) for run in self._journals.runs(path)}
        placed = {}
        if entries and model["type"] == "notebook" and model["content"]:
            # Jupyter also opens an invalid notebook.
            with suppress(AttributeError, LookupError, TypeError):
                placed = positions(File(model["content"], file_hash), entries)
        return {"lineage": lineage, "placed": placed, "base": record.origin_of(file_hash)}

    async def _record_save(self, path: str, model: Model, saved: Model, file_hash: str) -> None:
        shown, base = model[FIELD], model.get(BASE_FIELD)
        entries = {run_id: entry for run_id, entry in self._ledger.entries().items() if run_id in shown}
        if shown:
            entries = await asyncio.to_thread(lambda: saved_entries(File(normalized(model["content"]), file_hash), shown, entries))
        stamp = stamp_of(saved["last_modified"], saved["size"])
        last_save = [base if isinstance(base, str) else file_hash, file_hash]
        self._ledger.records[path] = Record(self._ledger.of(path).entries, stamp, time.time(), last_save)
        self._ledger.assign(path, entries)
        if self._ledger.of(path).entries:
            spawn(self._finish_save(path))

    async def _finish_save(self, path: str) -> None:
        """The save does not wait for this. If Jupyter dies first, it counts as that of another program, and the runs are held back."""
        await self.reconciler.save_ledger()
        await self._journals.refresh(path, WAIT_S)
