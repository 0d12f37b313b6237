"""
Keeps pickling from getting the kernel killed for lack of memory.

A library may copy an object in one native call, which cannot be stopped. The size of that copy is therefore estimated beforehand.
"""

import ctypes
import sys
import time
from collections import defaultdict
from contextlib import suppress
from typing import Any

from . import memory
from .hooks import has_known_methods

# A serializer typically fills a buffer, and then copies it into a bytes object.
COPIES = 2
SIZE_ATTRIBUTES = ("nbytes", "estimated_size")
SMALL_BYTES = 1 << 20
ACCOUNTED_BYTES = 1 << 10
PYTHON_BLOCK_BYTES = 32


def package_of(kind: type) -> str:
    return str(kind.__module__).partition(".")[0]


def release_free_memory() -> None:
    """malloc keeps what a pickling thread has freed for that thread, where the notebook cannot use it."""
    with suppress(AttributeError):
        ctypes.CDLL(None).malloc_trim(0)


class Headroom:
    def __init__(self) -> None:
        self._own_bytes = memory.own_bytes()
        self._free_bytes, self._measured_at = memory.available_bytes(), time.monotonic()
        # Above memory.floor_bytes(), so that one variable's growth does not cost the frozen buffers of the others.
        self._reserve_bytes = min(memory.RESERVE_BYTES, self._free_bytes // 2)
        self._python_bytes = PYTHON_BLOCK_BYTES * sys.getallocatedblocks()
        # The ids of the objects whose size is known, and their total size by package.
        self._accounted: set[int] = set()
        self._known: dict[str, int] = defaultdict(int)

    def has(self, size: int) -> bool:
        if size > self._free_bytes // 4 or time.monotonic() - self._measured_at > memory.POLL_S:
            self._free_bytes, self._measured_at = memory.available_bytes(), time.monotonic()
        return size <= self._free_bytes - self._reserve_bytes

    def reclaim(self) -> None:
        """Measures again without the pickles that have been written or dropped, also those of an earlier save."""
        release_free_memory()
        self._own_bytes, self._measured_at = min(self._own_bytes, memory.own_bytes()), 0

    def account(self, value: object, size: int) -> None:
        """Notes memory that no object of another package can hide."""
        if size > ACCOUNTED_BYTES and id(value) not in self._accounted:
            self._accounted.add(id(value))
            self._known[package_of(type(value))] += size

    def stated_bytes(self, value: Any) -> int | None:
        for name in SIZE_ATTRIBUTES:
            if hasattr(type(value), name) and has_known_methods(type(value), [name, "__getattribute__"]):
                with suppress(Exception):
                    found: Any = getattr(value, name)
                    size: Any = found() if callable(found) else found
                    # A lazy array states the size of data that it does not hold.
                    return int(size) if size <= self._own_bytes else None
        return len(value) if type(value) in (bytes, bytearray, str) else None

    def needed_bytes(self, value: object) -> int:
        """What the object's own pickling code may allocate. If it states no size, it may hold all memory that is not accounted for."""
        if COPIES * self._own_bytes < self._free_bytes // 4:
            return 0
        if (size := self.stated_bytes(value)) is not None:
            if not self.has(COPIES * size):
                self.account(value, size)
            return COPIES * size
        known = dict(self._known)
        hidden = self._own_bytes - self._python_bytes - sum(known.values())
        attributes = 0
        with suppress(AttributeError):
            attributes = sum(self.stated_bytes(item) or 0 for item in list(object.__getattribute__(value, "__dict__").values()))
        # An object can embed the large objects of its package, as a query embeds its table.
        return max(hidden, COPIES * attributes, COPIES * known.get(package_of(type(value)), 0))
