"""
Decides whether the container's temporary files are filling the disk, and who writes them. It reads nothing.

The share, other containers and the host may use the same disk, so size proves nothing. Only growth that accounts for most of the lost
space does, and only while it lasts.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from .temporary_files import File, Process

MIB = 1 << 20
# Less growth than this is not blamed. Half of it suffices once the disk is critically full.
LEAST_BYTES = 512 * MIB
# A file or a session must account for this part of the growth, both in all and since the previous sample.
LEAST_PART = 1 / 4


class Sample(NamedTuple):
    at: float
    free_bytes: int
    # The size of each root's own files, and of each folder directly below a root.
    folders: Counter[str]
    # By inode.
    large_files: Mapping[int, File]
    processes: Mapping[int, Process]


class Blame(NamedTuple):
    # The file, or else the folder, that grew most.
    path: str
    # The large files that account for the growth. There is none if it is spread over many.
    files: list[File]
    # For each session that wrote about as much to some disk, its processes that did.
    suspects: dict[int, set[int]]


def _growth(start: Sample, now: Sample) -> int:
    return now.folders.total() - start.folders.total()


def _explains_fall(start: Sample, now: Sample) -> bool:
    return 0 < start.free_bytes - now.free_bytes <= 2 * _growth(start, now)


def _grown_files(start: Sample, now: Sample) -> set[int]:
    before = {inode: file.size for inode, file in start.large_files.items()}
    return {inode for inode, file in now.large_files.items() if file.size - before.get(inode, 0) >= _growth(start, now) * LEAST_PART}


def _writing_sessions(start: Sample, now: Sample) -> set[int]:
    written: Counter[int] = Counter()
    for sample, sign in ((start, -1), (now, 1)):
        for process in sample.processes.values():
            written[process.session] += sign * process.written_bytes
    return {session for session, size in written.items() if size >= _growth(start, now) * LEAST_PART}


def blame(samples: Sequence[Sample], now: Sample, is_critical: bool) -> Blame | None:
    """Returns None if something else is filling the disk. `samples` are the earlier ones, oldest first."""
    least = LEAST_BYTES // 2 if is_critical else LEAST_BYTES
    start = next((sample for sample in reversed(samples) if _growth(sample, now) >= least), None)
    if start is None or not _explains_fall(start, now) or not _explains_fall(last := samples[-1], now):
        return None
    files = sorted((now.large_files[inode] for inode in _grown_files(start, now) & _grown_files(last, now)), key=lambda file: -file.size)
    suspects: dict[int, set[int]] = {session: set() for session in _writing_sessions(start, now) & _writing_sessions(last, now)}
    for pid, process in now.processes.items():
        before = last.processes[pid].written_bytes if pid in last.processes else 0
        if process.session in suspects and process.written_bytes - before >= MIB:
            suspects[process.session].add(pid)
    return Blame(files[0].path if files else (now.folders - last.folders).most_common(1)[0][0], files, suspects)


def writers(found: Blame, holders: Mapping[int, Collection[int]]) -> set[int]:
    """
    Returns the processes to stop, or none if the evidence is ambiguous. `holders` has, by session, the processes that were seen with a
    blamed file open for writing, or else with a changing file of the blamed folder.
    """
    # A session that was not seen with such a file may have written to another disk. An open file in /tmp is no evidence by itself.
    is_only_holder = bool(found.files) and not found.suspects and len(holders) == 1
    sessions = holders.keys() if is_only_holder else found.suspects.keys() & holders.keys()
    return {pid for session in sessions for pid in (*found.suspects.get(session, ()), *(holders.get(session, ()) if found.files else ()))}
