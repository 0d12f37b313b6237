"""Reads and writes files in pieces, so that Jupyter's memory does not depend on their size."""

import errno
import os
from collections.abc import Iterable, Iterator
from typing import IO

PIECE_BYTES = 1 << 20
# Content up to this size may be held in memory.
SMALL_BYTES = 8 << 20
# Unwritten pages count against the container's memory limit.
SYNC_BYTES = 32 << 20


def busy_error() -> OSError:
    return OSError(errno.EBUSY, "Another program is writing the file")


class Content:
    """Bytes, or a range of an open file, as pieces that can be read repeatedly. A file that has shrunk raises OSError with EBUSY."""

    def __init__(self, source: bytes | IO[bytes], size: int = 0) -> None:
        """Wraps bytes, or the `size` bytes that follow a file's current position."""
        self._source = source if isinstance(source, bytes) or size > SMALL_BYTES else source.read(size)
        self._start = 0 if isinstance(self._source, bytes) else self._source.tell()
        self.size = len(self._source) if isinstance(self._source, bytes) else size

    def __iter__(self) -> Iterator[bytes]:
        # The short piece comes first, so that the others are aligned in a record that ends at a block boundary.
        for end in reversed(range(self.size, 0, -PIECE_BYTES)):
            length = min(PIECE_BYTES, end)
            offset = end - length
            if isinstance(self._source, bytes):
                yield self._source[offset : offset + length]
            elif len(piece := os.pread(self._source.fileno(), length, self._start + offset)) == length:
                yield piece
            else:
                raise busy_error()


def pieces_of(file: IO[bytes]) -> Iterator[bytes]:
    while piece := file.read(PIECE_BYTES):
        yield piece


def write_pieces(descriptor: int, pieces: Iterable[bytes], paces: bool = True) -> None:
    """Writes at the descriptor's position, without a buffer that could be flushed after a failure. `paces` syncs every SYNC_BYTES."""
    unsynced = 0
    for piece in pieces:
        rest = memoryview(piece)
        while rest:
            rest = rest[os.write(descriptor, rest) :]
        if paces and (unsynced := unsynced + len(piece)) >= SYNC_BYTES:
            os.fdatasync(descriptor)
            unsynced = 0


def copy_into(source: str, target: IO[bytes]) -> os.stat_result:
    """Writes a file's content to `target`, and returns the status that the file had before."""
    with open(source, "rb") as original:
        status = os.fstat(original.fileno())
        write_pieces(target.fileno(), pieces_of(original))
    return status


def set_times(file: str | int, status: os.stat_result) -> None:
    os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))
