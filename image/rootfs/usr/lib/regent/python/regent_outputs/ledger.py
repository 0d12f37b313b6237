"""What each notebook's file has of the journals. It is on the share, so that the next Jupyter merges nothing twice. It holds no content."""

import asyncio
import json
import os
from contextlib import suppress
from dataclasses import dataclass, field, replace

from . import store
from .merge import Entry
from .runs import Json

PATH = os.path.join(store.FOLDER, "ledger.json")


@dataclass
class Record:
    entries: dict[str, Entry] = field(default_factory=dict)
    # The file's modification time and size after the last merge or save. A difference reveals another writer.
    stamp: list[float] | None = None
    edited_at: float = 0
    saved_at: float = 0
    # Only merges lie between the file with the hash `origin` and that with `hash`. `runs` has the id and revision that each cell got.
    lineage: Json | None = None
    # Written before a merge replaces the file. It counts if the file has the hash of its lineage.
    intent: "Record | None" = None

    def resolve_intent(self, file_hash: str) -> None:
        intent, self.intent = self.intent, None
        if intent and intent.lineage and intent.lineage["hash"] == file_hash:
            self.entries = intent.entries | {run_id: entry for run_id, entry in self.entries.items() if entry.status == "dropped"}
            self.lineage = intent.lineage


def _record(stored: Json) -> Record:
    entries = {run_id: Entry(**entry) for run_id, entry in stored["entries"].items()}
    return replace(Record(**stored), entries=entries, intent=stored["intent"] and _record(stored["intent"]))


def _stored(record: Record) -> Json:
    entries = {run_id: vars(entry) for run_id, entry in record.entries.items()}
    return {**vars(record), "entries": entries, "intent": record.intent and _stored(record.intent)}


def _read() -> dict[str, Record]:
    """Without a record, every file counts as edited at its modification time."""
    with suppress(FileNotFoundError, ValueError, LookupError, TypeError, AttributeError), open(PATH, "rb") as file:
        return {path: _record(stored) for path, stored in json.load(file).items()}
    return {}


class Ledger:
    def __init__(self) -> None:
        self.records: dict[str, Record] = {}
        self._written: Json = {}
        self._lock = asyncio.Lock()

    async def load(self) -> None:
        self.records = await asyncio.to_thread(_read)
        self._written = self._snapshot()

    def of(self, path: str) -> Record:
        return self.records.setdefault(path, Record())

    def entries(self) -> dict[str, Entry]:
        return {run_id: entry for record in self.records.values() for run_id, entry in record.entries.items()}

    def paths(self) -> dict[str, str]:
        """The notebook of each run. After a rename it differs from the run's own path."""
        return {run_id: path for path, record in self.records.items() for run_id in record.entries}

    async def save(self) -> None:
        async with self._lock:
            if (snapshot := self._snapshot()) != self._written:
                await asyncio.to_thread(store.replace_file, PATH, snapshot)
                self._written = snapshot

    def _snapshot(self) -> Json:
        return {path: _stored(record) for path, record in self.records.items()}
