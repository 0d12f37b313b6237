"""Samples the container's disk, and finds the processes that fill it. Every method blocks."""

import os
import shutil
import time
from collections import Counter, deque
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

from . import share
from .disk_blame import MIB, Blame, Sample, blame, writers
from .temporary_files import ROOTS, Descriptor, File, open_for_writing, user_processes, walk

STEP_BYTES, LARGE_BYTES = 64 * MIB, 4 * MIB
# A program that reopens its files has none open at some moments.
SEARCH_S, SEARCH_INTERVAL_S = 0.5, 0.002


class Finding(NamedTuple):
    blame: Blame
    writers: set[int]
    # When the previous sample was taken.
    since: float


def critical_bytes(threshold: int) -> int:
    return threshold // 4


def free_bytes(threshold: int) -> int:
    """While the users' writes are blocked, the disk is critically full for them, although the cluster has released its reserve."""
    free = shutil.disk_usage(ROOTS[0]).free
    return min(free, critical_bytes(threshold) - 1) if share.reserved_bytes() else free


def _folder_of(path: str) -> str:
    root = next(root for root in ROOTS if path.startswith(f"{root}/"))
    name, separator, _ = path.removeprefix(f"{root}/").partition("/")
    return f"{root}/{name}" if separator else root


def _take_sample(threshold: int, retries: int = 2) -> Sample:
    """The files and the free space must be of one moment, but `fallocate` takes gigabytes during a walk."""
    at, free_before = time.time(), free_bytes(threshold)
    folders: Counter[str] = Counter()
    large: dict[int, File] = {}
    for file in walk(ROOTS):
        folders[_folder_of(file.path)] += file.size
        if file.size >= LARGE_BYTES:
            large[file.inode] = file
    free = free_bytes(threshold)
    if retries > 0 and free_before - free >= STEP_BYTES:
        return _take_sample(threshold, retries - 1)
    return Sample(at, free, folders, large, user_processes())


def _search() -> Iterator[Descriptor]:
    deadline = time.monotonic() + SEARCH_S
    while time.monotonic() < deadline:
        yield from open_for_writing(ROOTS)
        time.sleep(SEARCH_INTERVAL_S)


def _find_writers(found: Blame, since: float) -> set[int]:
    inodes = {file.inode for file in found.files}

    def is_blamed(file: File) -> bool:
        return file.inode in inodes if inodes else file.changed_at >= since and _folder_of(file.path) == found.path

    holders: dict[int, set[int]] = {}

    def note(opened: Descriptor) -> None:
        if is_blamed(opened.file):
            with suppress(OSError):
                holders.setdefault(os.getsid(opened.pid), set()).add(opened.pid)

    for opened in open_for_writing(ROOTS):
        note(opened)
    if not writers(found, holders):
        for opened in _search():
            note(opened)
    return writers(found, holders)


def still_writing(pids: set[int]) -> set[int]:
    """Returns those of the processes that go on writing temporary files while the free space falls."""
    since, free = time.time(), shutil.disk_usage(ROOTS[0]).free
    writing = {opened.pid for opened in _search() if opened.pid in pids and opened.file.changed_at > since}
    return writing if free - shutil.disk_usage(ROOTS[0]).free >= LARGE_BYTES else set()


class DiskWatch:
    def __init__(self) -> None:
        self._samples: deque[Sample] = deque(maxlen=32)

    def is_due(self, free: int, threshold: int) -> bool:
        """Whether to call `check`. It reads every folder, so samples are rare while much space is free."""
        if not self._samples:
            return True
        last, critical = self._samples[-1].free_bytes, critical_bytes(threshold)
        return abs(free - last) >= max(STEP_BYTES, (free - threshold) // 8) or free < critical <= last

    def check(self, threshold: int) -> Finding | None:
        """Takes a sample. Returns a finding if less than `threshold` is free, and this container's temporary files are the cause."""
        now = _take_sample(threshold)
        found = blame(self._samples, now, now.free_bytes < critical_bytes(threshold)) if now.free_bytes < threshold else None
        finding = found and Finding(found, _find_writers(found, self._samples[-1].at), self._samples[-1].at)
        self._samples.append(now)
        return finding

    def forget(self) -> None:
        """Keeps growth that has been dealt with from counting against the next program that writes."""
        self._samples.clear()
