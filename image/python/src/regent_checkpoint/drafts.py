"""Pickled variables that are not written yet. They refer to large buffers instead of copying them."""

import itertools
import pickle
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .frozen import FrozenMemory, address_of
from .mappings import MappedFile
from .records import Chunk
from .streams import CHUNK_BYTES, ChunkWriter

if TYPE_CHECKING:
    from typing_extensions import Buffer

REGION_BYTES = 4 << 10
# Up to this size, copying the buffers is cheaper than freezing the memory.
COPY_BYTES = 16 << 20
# A cell waits until this much is written.
LARGE_BYTES = 2 << 20


class DroppedError(Exception):
    """The data was released or changed before it was written."""


class Region:
    """A buffer, in the kernel's memory or in a frozen image of it."""

    def __init__(self, view: memoryview) -> None:
        self.size = len(view)
        self._view = view
        self._image: FrozenMemory | None = None
        self._address = 0

    def copy(self) -> None:
        self._view = memoryview(bytes(self._view))

    def freeze(self, image: FrozenMemory) -> None:
        self._image, self._address = image, address_of(self._view)
        self.release()

    def release(self) -> None:
        """A view would keep the notebook from resizing or freeing the buffer."""
        self._view = memoryview(b"")

    def __call__(self, stream: ChunkWriter) -> None:
        for start in range(0, self.size, CHUNK_BYTES):
            size = min(CHUNK_BYTES, self.size - start)
            # A live buffer is copied, because a thread may change it between hashing and writing.
            data = self._image.read(self._address + start, size) if self._image else bytes(self._view[start : start + size])
            if len(data) < size:
                raise DroppedError
            stream.write(data)
        if self.size > CHUNK_BYTES:
            stream.flush()


class Recording:
    """A file object that keeps what is written to it. With `write_chunk`, it stores that at once instead, which needs no memory."""

    def __init__(
        self, on_write: Callable[[], None], needs_copy: Callable[[memoryview], bool], write_chunk: Callable[[memoryview], str] | None
    ) -> None:
        """`needs_copy` precedes the reading of each buffer, and may raise to prevent it."""
        self.size = 0
        self.regions: list[Region] = []
        self._on_write, self._needs_copy = on_write, needs_copy
        self._parts: list[bytes | Callable[[ChunkWriter], None]] = []
        self._is_dropped = False
        self._direct = ChunkWriter(lambda data: on_write() or write_chunk(data)) if write_chunk else None

    def write(self, data: "Buffer") -> None:
        self._on_write()
        view = pickle.PickleBuffer(data).raw()
        needs_copy = self._needs_copy(view)
        self.size += len(view)
        if self._direct:
            Region(view)(self._direct)
        elif len(view) < REGION_BYTES:
            self._parts.append(bytes(view))
        else:
            region = Region(view)
            if needs_copy:
                region.copy()
            self.regions.append(region)
            self._parts.append(region)

    def write_later(self, write: Callable[[ChunkWriter], None], estimated_bytes: int) -> None:
        """`write` runs beside later cells, so it must use only immutable data."""
        self._on_write()
        self.size += estimated_bytes
        if self._direct:
            write(self._direct)
        else:
            self._parts.append(write)

    def close(self) -> None:
        if self._direct:
            self._direct.flush()

    def replay(self, write_chunk: Callable[[memoryview], str]) -> list[Chunk]:
        """Raises DroppedError after drop(). Makes `size` exact."""
        if self._direct:
            return self._direct.flush()

        def write_unless_dropped(data: memoryview) -> str:
            if self._is_dropped:
                raise DroppedError
            return write_chunk(data)

        stream = ChunkWriter(write_unless_dropped)
        for part in self._parts:
            if isinstance(part, bytes):
                stream.write(part)
            else:
                part(stream)
        if self._is_dropped:
            raise DroppedError
        self.size = stream.size
        return stream.flush()

    def drop(self) -> None:
        self._is_dropped = True
        self._parts.clear()
        for region in self.regions:
            region.release()


@dataclass
class Draft:
    """Becomes an Entry, which documents the common fields."""

    pickle: Recording
    arrays: Recording
    needs: set[str] = field(default_factory=set)
    uses: set[str] = field(default_factory=set)
    is_volatile: bool = False
    # The names of its classes and imported objects that may fail to load.
    unproven: set[str] = field(default_factory=set)
    # Its buffers are valid only while these are unchanged.
    files: set[MappedFile] = field(default_factory=set)

    @property
    def size(self) -> int:
        return self.pickle.size + self.arrays.size

    @property
    def regions(self) -> list[Region]:
        return self.pickle.regions + self.arrays.regions

    def drop(self) -> None:
        self.pickle.drop()
        self.arrays.drop()


class Batch:
    """Drafts that are handed to the writer together."""

    def __init__(self, drafts: dict[str, Draft], failures: dict[str, str], is_last: bool) -> None:
        self.drafts, self.failures, self.is_last = drafts, failures, is_last
        self.size = sum(draft.size for draft in drafts.values())
        self.is_detached = False
        self.written = threading.Event()
        self._large = sorted(drafts.values(), key=lambda draft: -draft.size)
        self._image: FrozenMemory | None = None
        names = sorted(drafts, key=lambda name: drafts[name].size)
        totals = itertools.accumulate(drafts[name].size for name in names)
        self.small = [name for name, total in zip(names, totals, strict=True) if total <= LARGE_BYTES]
        self.rest = names[len(self.small) :]

    def detach(self, copy_bytes: int) -> None:
        """Makes the drafts independent of later changes, if the system allows it. Copies the smallest, up to `copy_bytes` in all."""
        while self._large and (copy_bytes := copy_bytes - self._large[-1].size) >= 0:
            for region in self._large.pop().regions:
                region.copy()
        with suppress(OSError):
            for draft in self._large:
                for region in draft.regions:
                    self._image = self._image or FrozenMemory()
                    region.freeze(self._image)
            self.is_detached = True

    def drop_large(self) -> None:
        """Frees everything that detach() has not copied."""
        for draft in self._large:
            draft.drop()
        if self._image:
            self._image.close()
