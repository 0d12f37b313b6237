"""Byte streams that are stored as chunks. Neither direction holds more than a few chunks in memory."""

import io
import pickle
from collections.abc import Callable
from typing import TYPE_CHECKING

from .records import Chunk
from .secrets import Scanner

if TYPE_CHECKING:
    from typing_extensions import Buffer

CHUNK_BYTES = 4 << 20
INLINE_BYTES = 64 << 10


class ChunkWriter:
    """Every byte of a variable passes through here, so this raises SecretError before it stores a secret."""

    def __init__(self, write_chunk: Callable[[memoryview], str]) -> None:
        self.size = 0
        self._write_chunk = write_chunk
        self._chunks: list[Chunk] = []
        self._pending = bytearray()
        self._scanner = Scanner()

    def write(self, data: "Buffer") -> None:
        view = pickle.PickleBuffer(data).raw()
        self.size += len(view)
        if len(view) >= CHUNK_BYTES:
            # A large buffer starts a chunk, so that its chunks do not depend on what precedes it.
            self.flush()
            for start in range(0, len(view), CHUNK_BYTES):
                self._scanner.check(piece := view[start : start + CHUNK_BYTES])
                self._chunks.append(self._write_chunk(piece))
            return
        self._pending += view
        if len(self._pending) >= CHUNK_BYTES:
            self.flush()

    def flush(self) -> list[Chunk]:
        """Returns all chunks so far."""
        pending, self._pending = self._pending, bytearray()
        self._scanner.check(memoryview(pending))
        if len(pending) > INLINE_BYTES:
            self._chunks.append(self._write_chunk(memoryview(pending)))
        elif pending:
            self._chunks.append(bytes(pending))
        return self._chunks


class ChunkReader(io.RawIOBase):
    def __init__(self, chunks: list[Chunk], read_chunk: Callable[[Chunk], bytes]) -> None:
        self._remaining = map(read_chunk, chunks)
        self._current = io.BytesIO()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: "Buffer") -> int:
        if count := self._current.readinto(buffer):
            return count
        self._current = io.BytesIO(next(self._remaining, b""))
        return self._current.readinto(buffer)
