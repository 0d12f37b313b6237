"""The records of a checkpoint, and the rule that decides which saved values are still current."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

# Pseudo-names: code that can reach any variable, and every cell.
EVERYTHING = "*"
ANY_CELL = "+"

CLOSED_FILE = "it is a closed file"

# The SHA-256 of a chunk file, or inline data.
Chunk = str | bytes


@dataclass
class Head:
    """The namespace after the last finished cell."""

    # Counts heads, across containers.
    sequence: int = 0
    cell: int = 0
    # False if the kernel saves only because it is being moved.
    is_enabled: bool = False
    # Small immutable values and module names, by variable.
    constants: dict[str, object] = field(default_factory=dict)
    modules: dict[str, str] = field(default_factory=dict)
    # The other variables, whose values are in the snapshot.
    objects: list[str] = field(default_factory=list)
    # The last sequence number at which each name was used or rebound.
    used: dict[str, int] = field(default_factory=dict)
    settings: dict[str, bytes] = field(default_factory=dict)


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
    # Whether a library can change it without being given it, as pyplot does with the current figure.
    is_volatile: bool


@dataclass
class Snapshot:
    head: Head = field(default_factory=Head)
    entries: dict[str, Entry] = field(default_factory=dict)
    # The reason for each variable that has no entry.
    omitted: dict[str, str] = field(default_factory=dict)

    def with_dependencies(self, names: Iterable[str]) -> set[str]:
        return _reachable(names, {name: entry.needs for name, entry in self.entries.items()})


def outdated(snapshot: Snapshot, head: Head) -> set[str]:
    """The names whose values may have changed since the snapshot."""
    edges: dict[str, set[str]] = defaultdict(set)
    for name, entry in snapshot.entries.items():
        edges[name] |= entry.needs | entry.uses
        edges[name.partition(".")[0]].add(name)
        for other in entry.needs:
            edges[other].add(name)
        if entry.is_volatile:
            edges[ANY_CELL].add(name)
    names = _reachable((name for name, sequence in head.used.items() if sequence > snapshot.head.sequence), edges)
    # Nothing is known about the objects that an omitted value refers to.
    opaque = {EVERYTHING} | {name for name, reason in snapshot.omitted.items() if reason != CLOSED_FILE}
    return set(snapshot.entries) if names & opaque else names


def describe(error: BaseException) -> str:
    text = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    return text.partition("\n")[0][:200] or type(error).__name__


def _reachable(start: Iterable[str], edges: Mapping[str, set[str]]) -> set[str]:
    found = set(start)
    pending = list(found)
    while pending:
        new = edges.get(pending.pop(), set()) - found
        found |= new
        pending += new
    return found
