"""
The merge of runs into a notebook, as a pure function. It writes outputs and execution counts, never code, and only into the notebook that
ran: the file as the run's page read or saved it, with the code that the page had, and changed since by nothing but merges. Every other run
is held back, until the file returns to that state or a page restores or discards the run.
"""

import hashlib
import json
import math
import re
import zlib
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace

from .runs import Json, Mark, Run

VALID_CELL_ID = re.compile(r"[a-zA-Z0-9_-]{1,64}")
# In place of a revision: the file has an unknown part of the output; or all of it, according to the page that saved it.
PARTIAL, COMPLETE = 0, -1
# Cell metadata in which JupyterLab and its extensions record the times of a run.
TIMING_KEYS = ("execution", "ExecuteTime")


@dataclass(frozen=True)
class Entry:
    """What a notebook's file has of one run."""

    # new: nothing yet. placed: it has a cell. conflict: it is held back. dropped: it is to be erased from its journal.
    status: str = "new"
    # The hash of the file and the checksum of its code, after the last merge or save that included the run. An entry may lack both.
    # A run that a merge could not place has only the checksum.
    file: str | None = None
    code: int | None = None
    # The cell's index in that file, and the digest of its source.
    index: int = 0
    source: str = ""
    # The content revision of the run that the cell has.
    revision: int = PARTIAL
    # The user has cleared the output up to here.
    cleared: Mark | None = None
    # A merge wrote the cell's outputs, so they came from the user's kernel.
    is_trusted: bool = False
    # The user has seen that the run was lost.
    is_dismissed: bool = False


DROPPED = Entry("dropped")


@dataclass(frozen=True)
class File:
    notebook: Json
    hash: str
    # The hashes of earlier states from which only merges, or one save of the same page, lead to this one.
    bases: Collection[str] = ()
    # The time of the last write that was not a merge.
    edited_at: float = 0


@dataclass(frozen=True)
class Merged:
    notebook: Json
    entries: dict[str, Entry]
    # The runs that changed the notebook.
    written: list[Run]

    def entries_in(self, file_hash: str) -> dict[str, Entry]:
        """The entries once the notebook is stored with this hash."""
        return {run_id: replace(entry, file=file_hash) if entry.status == "placed" else entry for run_id, entry in self.entries.items()}


def _digest(source: str) -> str:
    return hashlib.sha256(json.dumps(source).encode()).hexdigest()[:16]


def _code_indices(cells: list[Json]) -> list[int]:
    """Empty cells do not count, because JupyterLab adds one after the last cell has run."""
    return [index for index, cell in enumerate(cells) if cell["cell_type"] == "code" and cell["source"].strip()]


def code_checksum(notebook: Json) -> int:
    """The page computes the same value (code.ts)."""
    cells = notebook["cells"]
    return zlib.crc32("\0".join(cells[index]["source"].strip() for index in _code_indices(cells)).encode(errors="replace"))


def is_behind(entry: Entry, run: Run) -> bool:
    """Whether the run has something that no file has received."""
    return entry.status != "dropped" and entry.revision != COMPLETE and entry.revision < run.content_revision


def is_needed(entry: Entry, run: Run) -> bool:
    """Whether forgetting the run would lose output, or the news that its kernel was lost."""
    return entry.status != "dropped" and (run.state != "ended" or is_behind(entry, run) or bool(run.lost and not entry.is_dismissed))


def positions(file: File, entries: dict[str, Entry]) -> dict[str, list[int]]:
    """The cell index and the revision of each run of which the file has a part."""
    places = _Places(file)
    found = {run_id: places.of_entry(entry) for run_id, entry in entries.items() if entry.status != "dropped"}
    return {run_id: [index, entries[run_id].revision] for run_id, index in found.items() if index is not None}


def saved_entries(file: File, shown: Json, entries: dict[str, Entry]) -> dict[str, Entry]:
    """The entries after a page's save. `shown` has the index and revision of each run in the page, or None if the user has removed it."""
    cells, code, saved = file.notebook["cells"], code_checksum(file.notebook), dict(entries)
    for run_id, position in shown.items():
        entry = entries.get(run_id, Entry())
        match position:
            case [int(index), int(revision)] if 0 <= index < len(cells) and entry.status != "dropped":
                source = _digest(cells[index]["source"].strip())
                saved[run_id] = Entry("placed", file.hash, code, index, source, revision, entry.cleared, is_dismissed=entry.is_dismissed)
            case _:
                saved[run_id] = DROPPED
    return saved


def merge(file: File, runs: Iterable[Run], entries: dict[str, Entry]) -> Merged:
    """`runs` are in the order of their requests. Attended ones are not written, because their page saves them."""
    runs, cells = list(runs), list(file.notebook["cells"])
    places = _Places(file, runs)
    merged = {run.id: Entry() for run in runs} | entries
    latest = {run.cell_key: run for run in runs}
    claims: dict[int, Run] = {}
    for run in runs:
        entry = merged[run.id]
        if entry.status == "dropped" or latest[run.cell_key] is not run:
            merged[run.id] = DROPPED
        elif (index := places.of_run(run, entry)) is None:
            is_offered = is_needed(entry, run) and (entry.source or not places.may_be_in_console(run))
            merged[run.id] = replace(entry, status="conflict", code=entry.code if entry.file else places.code) if is_offered else DROPPED
        else:
            if earlier := claims.get(index):
                merged[earlier.id] = DROPPED
            claims[index] = run
    written = []
    for index, run in claims.items():
        entry, cell = merged[run.id], cells[index]
        # A placed run counts as shown in the next page that loads the file. This one is not in the file, and its hint can place it later.
        if run.is_attended and run.hint and not entry.source:
            merged[run.id] = replace(entry, status="new")
            continue
        entry = replace(entry, status="placed", file=file.hash, code=places.code, index=index, source=_digest(cell["source"].strip()))
        if not run.is_attended and is_behind(entry, run):
            cells[index] = _with_outputs(cell, run, merged[run.id])
            entry = replace(entry, revision=run.content_revision, is_trusted=entry.is_trusted or cells[index] is not cell)
            written += [] if cells[index] is cell else [run]
        merged[run.id] = entry
    return Merged({**file.notebook, "cells": cells}, merged, written)


def _with_outputs(cell: Json, run: Run, entry: Entry) -> Json:
    """Returns `cell` itself if nothing changes."""
    content = {"outputs": run.outputs(entry.cleared), "execution_count": run.count}
    # A page may have saved the last seconds before a container died, which the journal lacks.
    was_saved_by_page = entry.source and not entry.is_trusted
    if cell | content == cell or (run.lost and was_saved_by_page and len(str(cell.get("outputs"))) > len(str(content["outputs"]))):
        return cell
    return {**cell, **content, "metadata": {key: value for key, value in cell.get("metadata", {}).items() if key not in TIMING_KEYS}}


class _Places:
    """Finds the cell of a run. The result is None unless the file is the notebook that ran."""

    def __init__(self, file: File, runs: Iterable[Run] = ()) -> None:
        self.code = code_checksum(file.notebook)
        self._file = file
        self._cells: list[Json] = file.notebook["cells"]
        self._code_indices = _code_indices(self._cells)
        self._by_id = {cell["id"]: index for index, cell in enumerate(self._cells) if isinstance(cell.get("id"), str)}
        # Once a client that does not describe its notebook has run code that the file lacks, its later results may depend on that code.
        undescribed = (run for run in runs if "base" not in (run.hint or {}) and run.requested_at >= file.edited_at)
        others = (run for run in undescribed if self._of_undescribed(run) is None)
        self._other_code_since = min((run.first_requested_at or run.requested_at for run in others), default=math.inf)

    def may_be_in_console(self, run: Run) -> bool:
        return not run.is_in_notebook and run.cell_id not in self._by_id and bool(VALID_CELL_ID.fullmatch(run.cell_id))

    def of_entry(self, entry: Entry) -> int | None:
        return entry.index if (entry.file, entry.code) == (self._file.hash, self.code) and self._has_source(entry) else None

    def of_run(self, run: Run, entry: Entry) -> int | None:
        if entry.file:
            return self.of_entry(entry)
        match run.hint:
            case {"base": str(base), "code": int(code), "slot": int(slot)}:
                is_same = base in (self._file.hash, *self._file.bases) and code == self.code and 0 <= slot < len(self._code_indices)
                index = self._code_indices[slot] if is_same else None
            case _ if self._file.edited_at > run.requested_at:
                index = None
            # A stored entry may have a cell, but no hash.
            case _ if entry.source:
                return entry.index if self._has_source(entry) else None
            # An earlier verdict on the same code stands, because the run of the other code may have been forgotten.
            case _ if entry.code == self.code or run.follows_replaced_code or run.requested_at >= self._other_code_since:
                index = None
            case _:
                index = self._of_undescribed(run)
        return index if index is not None and self._has_code(index, run) else None

    def _of_undescribed(self, run: Run) -> int | None:
        """
        Finds the cell that has the run's id and code. If the file stores no ids, the code must be unique. An id that no file can store,
        such as a URI of VS Code, names a cell of the client's own document.
        """
        if self._by_id or not run.is_in_notebook or not VALID_CELL_ID.fullmatch(run.cell_id):
            candidates = [self._by_id[run.cell_id]] if run.cell_id in self._by_id else []
        else:
            candidates = self._code_indices
        matches = [index for index in candidates if self._has_code(index, run)]
        return matches[0] if len(matches) == 1 else None

    def _has_code(self, index: int, run: Run) -> bool:
        return self._cells[index]["cell_type"] == "code" and self._cells[index]["source"].strip() == run.source.strip()

    def _has_source(self, entry: Entry) -> bool:
        """A stored digest may include the whitespace around the source."""
        cell = self._cells[entry.index] if entry.index < len(self._cells) else {}
        return cell.get("cell_type") == "code" and entry.source in (_digest(cell["source"].strip()), _digest(cell["source"]))
