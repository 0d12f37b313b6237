"""
The merge of runs into a notebook, as a pure function. It never removes or moves a cell. It replaces a source only with one that was derived
from it, and only once. Whatever else has changed in a cell since the last merge or save wins over the run.
"""

import hashlib
import json
import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, replace

from .runs import Json, Mark, Run

VALID_CELL_ID = re.compile(r"[a-zA-Z0-9_-]{1,64}")
# The file has an unknown part of the output; or all of it, according to the page that saved it.
PARTIAL, COMPLETE = 0, -1


@dataclass(frozen=True)
class Entry:
    """What a notebook's file has of one run."""

    # new: nothing yet. placed: it has a cell. conflict: the file has other code, so the user decides. dropped: it is to be forgotten.
    status: str = "new"
    # The cell: its index, its id, the digest of its source, and how many cells with that source precede it.
    index: int = 0
    cell_id: str | None = None
    source: str = ""
    ordinal: int = 0
    # The digest of its outputs and count, and the run's content revision and end that these stand for.
    outputs: str = ""
    revision: int = PARTIAL
    end: Mark | None = None
    # The user has cleared the output up to here, and the count too if the run had ended.
    cleared: Mark | None = None
    hides_count: bool = False
    # The outputs came from the user's kernel.
    is_trusted: bool = False
    # The user has seen that the run was lost.
    is_dismissed: bool = False


DROPPED = Entry("dropped")


@dataclass(frozen=True)
class Merged:
    notebook: Json
    entries: dict[str, Entry]
    # The runs that changed the notebook.
    written: list[Run]
    # The indices of the cells whose outputs came from the user's kernel.
    own_cells: set[int]


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:16]


def _outputs_digest(cell: Json) -> str:
    return _digest([cell.get("outputs"), cell.get("execution_count")])


def _stored_id(run: Run) -> str:
    return run.cell_id if VALID_CELL_ID.fullmatch(run.cell_id) else _digest(run.cell_id)


def _places(cells: list[Json]) -> list[Json]:
    """For each cell, the fields of an entry that find it again."""
    seen: Counter[str] = Counter()
    found = []
    for index, cell in enumerate(cells):
        source = _digest(cell["source"])
        found.append({"status": "placed", "index": index, "cell_id": cell.get("id"), "source": source, "ordinal": seen[source]})
        seen[source] += 1
    return found


def is_behind(entry: Entry, run: Run) -> bool:
    return entry.status == "new" or (entry.status == "placed" and COMPLETE != entry.revision < run.content_revision)


def is_in_place(entry: Entry, notebook: Json) -> bool:
    """A merge that could not write leaves the indices as they were before the last edit."""
    cells = notebook["cells"]
    cell = cells[entry.index] if entry.status == "placed" and entry.index < len(cells) else {}
    return _digest(cell.get("source")) == entry.source and entry.cell_id in (None, cell.get("id"))


def saved_entries(notebook: Json, shown: Json, entries: dict[str, Entry]) -> dict[str, Entry]:
    """The entries after a page's save. `shown` has the index and revision of each run in the page, or None if its cell is gone."""
    cells, saved = notebook["cells"], dict(entries)
    found = _places(cells)
    for run_id, position in shown.items():
        entry = entries.get(run_id, Entry())
        match position:
            case [int(index), int(revision)] if 0 <= index < len(cells) and entry.status != "dropped":
                outputs = _outputs_digest(cells[index])
                is_trusted = entry.is_trusted and entry.outputs == outputs
                saved[run_id] = replace(entry, **found[index], outputs=outputs, revision=revision, end=None, is_trusted=is_trusted)
            case _:
                saved[run_id] = DROPPED
    return saved


def merge(notebook: Json, runs: Iterable[Run], entries: dict[str, Entry], edited_at: float, saved_at: float) -> Merged:
    """
    `runs` are in the order of their requests. Attended ones are checked but not written. `saved_at` is the time of the last save by a
    page that named its runs, and `edited_at` that of the last write by anything else but a merge.
    """
    return _Merge(notebook, entries, edited_at, saved_at).apply(list(runs))


class _Merge:
    def __init__(self, notebook: Json, entries: dict[str, Entry], edited_at: float, saved_at: float) -> None:
        self._notebook = notebook
        self._entries = dict(entries)
        self._edited_at = edited_at
        self._changed_at = max(edited_at, saved_at)
        self._cells: list[Json] = [dict(cell) for cell in notebook["cells"]]
        self._by_id = {cell["id"]: cell for cell in reversed(self._cells) if "id" in cell}
        # Cells without ids are found by the sources that they had before this merge.
        self._by_source: dict[str, list[Json]] = {}
        for cell in self._cells:
            self._by_source.setdefault(_digest(cell["source"]), []).append(cell)
        # The run of each cell, by the cell's identity.
        self._claims: dict[int, Run] = {}
        self._written: dict[str, Run] = {}

    def apply(self, runs: list[Run]) -> Merged:
        latest = {run.cell_id: run for run in runs}
        missing = []
        for run in runs:
            entry = self._entries.setdefault(run.id, Entry())
            if latest[run.cell_id] is not run:
                self._entries[run.id] = DROPPED
            elif entry.status == "placed":
                self._check(run, entry)
            elif entry.status == "new" and (cell := self._find_new(run)):
                self._place(run, cell)
            elif entry.status == "new":
                missing.append(run)
        while missing:
            # A new cell may follow another new cell that was run later.
            waiting = {run.cell_id for run in missing}
            ready = (at for at, run in enumerate(missing) if ((run.hint or {}).get("after") or {}).get("id") not in waiting)
            self._insert(missing.pop(next(ready, 0)))
        for cell, place in zip(self._cells, _places(self._cells), strict=True):
            if run := self._claims.get(id(cell)):
                self._entries[run.id] = replace(self._entries[run.id], **place)
                self._write(run, cell)
        own_cells = {self._entries[run.id].index for run in self._claims.values() if self._entries[run.id].is_trusted}
        return Merged({**self._notebook, "cells": self._cells}, self._entries, list(self._written.values()), own_cells)

    def _find(self, cell_id: str | None, source: str, ordinal: int) -> Json | None:
        twins = self._by_source.get(source, [])
        twin = twins[ordinal] if 0 <= ordinal < len(twins) else None
        return self._by_id.get(cell_id) or (twin if twin and (cell_id is None or "id" not in twin) else None)

    def _find_new(self, run: Run) -> Json | None:
        if cell := self._by_id.get(run.cell_id) or self._by_id.get(_stored_id(run)):
            return cell
        saved = run.hint and run.hint["saved"]
        if saved and (cell := self._find(run.cell_id, _digest(saved["source"]), saved["ordinal"])):
            return cell
        # An earlier merge may have written a source that this page ran before.
        sources = run.hint["earlier"] if run.hint else [run.source] if run.is_in_notebook else []
        has_foreign_id = _stored_id(run) != run.cell_id
        twins = [cell for source in sources for cell in self._by_source.get(_digest(source), []) if has_foreign_id or "id" not in cell]
        return next((cell for cell in twins if id(cell) not in self._claims), twins[0] if twins and not run.hint else None)

    def _check(self, run: Run, entry: Entry) -> None:
        """Keeps a run in its cell, unless another writer has taken the cell over."""
        cell = self._find(entry.cell_id, entry.source, entry.ordinal)
        if cell is None or cell["cell_type"] != "code" or _digest(cell["source"]) != entry.source:
            self._entries[run.id] = DROPPED
            return
        if (outputs := _outputs_digest(cell)) != entry.outputs:
            if cell.get("execution_count") is not None or (run.state == "ended" and not is_behind(entry, run)):
                self._entries[run.id] = DROPPED
                return
            # Outputs without a count are an earlier state of this run, which a client has read and saved again.
            cleared = entry.cleared if cell.get("outputs") else entry.end or run.end
            self._entries[run.id] = replace(entry, outputs=outputs, revision=PARTIAL, cleared=cleared, is_trusted=False)
        self._claim(run, cell)

    def _place(self, run: Run, cell: Json) -> None:
        has_code = cell["cell_type"] == "code" and cell["source"] == run.source
        if self._was_overruled(run) or not (has_code or self._is_derived(run, cell)):
            self._entries[run.id] = DROPPED if has_code else Entry("conflict")
        elif not run.is_attended:
            if not has_code:
                cell.update(cell_type="code", source=run.source)
                self._written[run.id] = run
            self._claim(run, cell)

    def _was_overruled(self, run: Run) -> bool:
        """The user had the whole result, and then wrote the file."""
        return run.delivered_at is not None and run.delivered_at < self._edited_at

    def _is_derived(self, run: Run, cell: Json) -> bool:
        if run.hint is None:
            return cell["cell_type"] == "code" and self._changed_at < run.connected_at
        if (saved := run.hint["saved"]) and (saved["type"], saved["source"]) == (cell["cell_type"], cell["source"]):
            return "attachments" not in cell
        return cell["cell_type"] == "code" and cell["source"] in run.hint["earlier"]

    def _insert(self, run: Run) -> None:
        after = run.hint and run.hint["after"]
        anchor = after and self._find(after["id"], _digest(after["source"]), after["ordinal"])
        was_deleted = run.hint["saved"] if run.hint else self._changed_at > run.connected_at
        if not run.is_in_notebook:
            self._entries[run.id] = DROPPED
        elif was_deleted or self._was_overruled(run) or (self._edited_at > run.requested_at and not anchor):
            self._entries[run.id] = Entry("conflict")
        elif not run.is_attended:
            cell: Json = {"cell_type": "code", "metadata": {}, "source": run.source}
            if self._notebook.get("nbformat_minor", 0) >= 5:
                cell["id"] = _stored_id(run)
            default = 0 if run.hint and not after else len(self._cells)
            self._cells.insert(next((at + 1 for at, other in enumerate(self._cells) if other is anchor), default), cell)
            self._claim(run, cell)

    def _claim(self, run: Run, cell: Json) -> None:
        if earlier := self._claims.get(id(cell)):
            self._entries[earlier.id] = DROPPED
        self._claims[id(cell)], self._by_id[run.cell_id] = run, cell

    def _write(self, run: Run, cell: Json) -> None:
        entry = self._entries[run.id]
        if run.is_attended or not is_behind(entry, run):
            return
        content = {"outputs": run.outputs(entry.cleared), "execution_count": None if entry.hides_count else run.count}
        # A page may have saved the last seconds before a container died, which the journal lacks.
        if run.lost and entry.outputs and entry.end is None and len(str(cell.get("outputs"))) > len(str(content["outputs"])):
            self._entries[run.id] = replace(entry, revision=run.content_revision)
            return
        if cell | content != cell:
            cell.update(content)
            self._written[run.id] = run
        self._entries[run.id] = replace(entry, outputs=_outputs_digest(cell), revision=run.content_revision, end=run.end, is_trusted=True)
