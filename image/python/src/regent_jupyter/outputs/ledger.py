"""What each notebook's file has of the journals. It is on the share, so that the next Jupyter merges nothing twice. It holds no content."""

import asyncio
import json
import os
from contextlib import suppress
from dataclasses import dataclass, field, fields, replace

from . import store
from .merge import DROPPED, Entry
from .runs import Json

PATH = os.path.join(store.FOLDER, "ledger.json")


@dataclass
class Record:
    entries: dict[str, Entry] = field(default_factory=dict)
    # The file's modification time and size after the last merge or save. A difference reveals another writer.
    stamp: list[float] | None = None
    # The time of the last write that was not a merge.
    edited_at: float = 0
    # The hashes of the file before and after the last save by a page. A cell that is run during a save still names the first.
    last_save: list[str] | None = None
    # The merges since any other write: the file's hash and time before them (`origin`, `modified`), its hash after them (`hash`), the run
    # and revision that each cell received (`runs`), and whether all runs had ended (`isFinal`).
    lineage: Json | None = None
    # Written before a merge replaces the file. It counts if the file has the hash of its lineage.
    intent: "Record | None" = None

    def resolve_intent(self, file_hash: str) -> None:
        intent, self.intent = self.intent, None
        if intent and intent.lineage and intent.lineage["hash"] == file_hash:
            self.entries = intent.entries | {run_id: entry for run_id, entry in self.entries.items() if entry.status == "dropped"}
            self.lineage = intent.lineage

    def lineage_of(self, file_hash: str) -> Json | None:
        """None unless a merge wrote the file with this hash."""
        return next((one for one in (self.lineage, self.intent and self.intent.lineage) if one and one["hash"] == file_hash), None)

    def origin_of(self, file_hash: str) -> str:
        """The hash that the file had before the merges that led to `file_hash`."""
        return lineage["origin"] if (lineage := self.lineage_of(file_hash)) else file_hash

    def bases_of(self, file_hash: str) -> list[str]:
        origin = self.origin_of(file_hash)
        return self.last_save if self.last_save and self.last_save[1] == origin else [origin]


def _known[T](kind: type[T], stored: Json) -> T:
    """Ignores the fields of other releases."""
    return kind(**{one.name: stored[one.name] for one in fields(kind) if one.name in stored})  # pyright: ignore[reportArgumentType]


def _record(stored: Json) -> Record:
    # In a stored entry, `hides_count` marks a run that the user cleared after its end.
    entries = {run_id: DROPPED if entry.get("hides_count") else _known(Entry, entry) for run_id, entry in stored["entries"].items()}
    return replace(_known(Record, stored), entries=entries, intent=stored["intent"] and _record(stored["intent"]))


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

    def assign(self, path: str, entries: dict[str, Entry]) -> None:
        """Also takes the runs away from any other notebook."""
        for record in self.records.values():
            for run_id in record.entries.keys() & entries.keys():
                del record.entries[run_id]
        self.of(path).entries.update(entries)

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
