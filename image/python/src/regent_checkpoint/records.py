"""The records of a checkpoint, and the rule that decides which saved values are still current."""

import pickle
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from . import secrets

# Pseudo-names: code that can reach any variable, and every cell that is not inert.
EVERYTHING = "*"
ANY_CELL = "+"

CLOSED_FILE = "it is a closed file"
UNSAVED = "not saved in time"
LOW_MEMORY = "not enough free memory"
STALLED = "pickling it made no progress"
CRASHED = "the kernel died while saving it"
EXCLUDED = "regent.exclude() names it"
HOOK = "its own pickling code runs only in regent.save() and before a planned move"
# These reasons say nothing about the value, so its previous entry is still of use.
UNFINISHED = (UNSAVED, LOW_MEMORY, STALLED, CRASHED, HOOK)

# A checkpoint of a kernel without a path may name this folder, where a failover deletes its files.
_SERVER_FOLDER = pickle.dumps("/home/regent", protocol=5)

# The SHA-256 of a chunk file, or inline data.
Chunk = str | bytes

# See included.py. The key in a request's metadata, and the suffix of the report beside the connection file.
ORDER_KEY, REPORT_SUFFIX = "regentOrder", ".restored"
# For each kernel process: the number of its last request that a state includes, and the id of the last one that was a cell.
Included = dict[str, tuple[int, str]]


@dataclass
class Head:
    """The namespace after the last finished cell."""

    # Counts heads, across containers.
    sequence: int = 0
    cell: int = 0
    # Whether the notebook has opted in.
    is_enabled: bool = False
    # Small immutable values and module names, by variable.
    constants: dict[str, object] = field(default_factory=dict)
    modules: dict[str, str] = field(default_factory=dict)
    # The other variables, whose values are in the snapshot.
    objects: list[str] = field(default_factory=list)
    # The last sequence number at which each name was used or rebound.
    used: dict[str, int] = field(default_factory=dict)
    settings: dict[str, bytes] = field(default_factory=dict)
    # The variables that an earlier restore has lost, until a cell has shown them. A stored head may lack it.
    unreported: dict[str, str] = field(default_factory=dict)
    # A stored head may lack the remaining fields.
    included: Included = field(default_factory=dict)
    # Whether the notebook has opted out.
    is_declined: bool = False
    # The names that the notebook has excluded.
    excluded: frozenset[str] = frozenset()
    # The variables that any cell may change without naming them; see changes.py.
    exposed: set[str] = field(default_factory=set)
    # The reason for each part of the session that is neither a variable nor saved as a setting.
    unsaved: dict[str, str] = field(default_factory=dict)

    def __setstate__(self, state: dict[str, object]) -> None:
        self.__dict__.update({"unreported": {}, "included": {}, "exposed": set(), "unsaved": {}} | state)
        if "unreported" not in state and self.settings.get("working directory") == _SERVER_FOLDER:
            del self.settings["working directory"]


@dataclass
class Entry:
    """One saved variable."""

    pickle: list[Chunk]
    arrays: list[Chunk]
    size: int
    # Earlier entries that hold objects which this one shares.
    needs: set[str]
    # Global names that its functions and methods use.
    uses: set[str]
    # Whether a library can change it without being given it, as pyplot does with the current figure. So can a process, in shared memory.
    # Unknown pickling code may hide what it refers to, which has the same effect.
    is_volatile: bool


@dataclass
class Snapshot:
    head: Head = field(default_factory=Head)
    entries: dict[str, Entry] = field(default_factory=dict)
    # The reason for each variable that has no entry.
    omitted: dict[str, str] = field(default_factory=dict)
    # Outdated entries of omitted variables, for %recover. A stored snapshot may lack it.
    older: dict[str, Entry] = field(default_factory=dict)
    # What the omitted variables that were pickled, but not written, need and use. A stored snapshot may lack it.
    unwritten: dict[str, set[str]] = field(default_factory=dict)

    def __setstate__(self, state: dict[str, object]) -> None:
        self.__dict__.update({"older": {}, "unwritten": {}} | state)

    def links(self) -> dict[str, set[str]]:
        """For each name, those that code can change through it."""
        edges: dict[str, set[str]] = defaultdict(set, {name: set(others) for name, others in self.unwritten.items()})
        for name, entry in self.entries.items():
            edges[name] |= entry.needs | entry.uses
            edges[name.partition(".")[0]].add(name)
            for other in entry.needs:
                edges[other].add(name)
            if entry.is_volatile:
                edges[ANY_CELL].add(name)
        for name, others in self.unwritten.items():
            for other in others & self.unwritten.keys():
                edges[other].add(name)
        return edges

    def with_dependencies(self, names: Iterable[str]) -> set[str]:
        return reachable(names, {name: entry.needs for name, entry in self.entries.items()})


def outdated(snapshot: Snapshot, head: Head) -> set[str]:
    """The names whose values may have changed since the snapshot."""
    edges = snapshot.links()
    edges[ANY_CELL] |= head.exposed & {*snapshot.entries, *snapshot.unwritten}
    names = reachable((name for name, sequence in head.used.items() if sequence > snapshot.head.sequence), edges)
    # Nothing is known about the objects that an omitted value refers to.
    opaque = {EVERYTHING} | {name for name, reason in snapshot.omitted.items() if reason != CLOSED_FILE and name not in snapshot.unwritten}
    return set(snapshot.entries) if names & opaque else names


def merge(previous: Snapshot, fresh: Snapshot, prefers_fresh: bool) -> Snapshot:
    """
    Adds the previous entries of the variables that a save has not finished: as current if no cell has used them, or else as older.
    With `prefers_fresh`, they never displace a fresh entry that differs, as one does that a callback has changed.
    """
    result = Snapshot(fresh.head, dict(fresh.entries), dict(fresh.omitted), unwritten=fresh.unwritten)
    stored = Snapshot(entries=previous.older | previous.entries)
    unfinished = [name for name, reason in fresh.omitted.items() if reason in UNFINISHED and name in stored.entries]
    # A pickle refers to objects by their position in another pickle, so variables that share objects must come from one save.
    sharing: dict[str, set[str]] = defaultdict(set)
    for name, entry in (*previous.entries.items(), *fresh.entries.items()):
        for other in entry.needs:
            sharing[name].add(other)
            sharing[other].add(name)
    unchanged = previous.entries.keys() - outdated(previous, fresh.head) if previous.head.sequence < fresh.head.sequence else set()
    if fresh.head.used.get(ANY_CELL, 0) > previous.head.sequence:
        unchanged -= {name for name in unfinished if fresh.omitted[name] == HOOK}
    if prefers_fresh:
        unchanged -= {name for name, entry in fresh.entries.items() if entry != previous.entries.get(name)}
    for name in reachable(unfinished, sharing) - reachable({*unfinished, *sharing} - unchanged, sharing):
        result.entries[name] = previous.entries[name]
        result.omitted.pop(name, None)
    for name in result.omitted.keys() & unfinished:
        needed = {other: stored.entries[other] for other in stored.with_dependencies([name])}
        if all(result.entries.get(other, entry) == entry for other, entry in needed.items()):
            result.older |= {other: entry for other, entry in needed.items() if other not in result.entries}
    return result


def describe(error: BaseException) -> str:
    text = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    return ("" if secrets.is_in(text) else text.partition("\n")[0][:200]) or type(error).__name__


def reachable(start: Iterable[str], edges: Mapping[str, set[str]]) -> set[str]:
    found = set(start)
    pending = list(found)
    while pending:
        new = edges.get(pending.pop(), set()) - found
        found |= new
        pending += new
    return found
