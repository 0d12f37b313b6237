"""The calls of inotify(7), which Python's standard library lacks."""

import ctypes
import os
import struct
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

IN_ATTRIB, IN_CREATE, IN_DELETE, IN_Q_OVERFLOW = 0x4, 0x100, 0x200, 0x4000

_EVENT = struct.Struct("iI4xI")
_libc = ctypes.CDLL(None, use_errno=True)


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), f"inotify: {os.strerror(ctypes.get_errno())}")
    return result


class Inotify:
    def __init__(self) -> None:
        self._descriptor = _checked(_libc.inotify_init1(os.O_CLOEXEC | os.O_NONBLOCK))

    def fileno(self) -> int:
        return self._descriptor

    def add_watch(self, path: Path, mask: int) -> int:
        return _checked(_libc.inotify_add_watch(self._descriptor, bytes(path), mask))

    def remove_watch(self, watch: int) -> None:
        """Removes a watch, unless it has already ended with its file."""
        _libc.inotify_rm_watch(self._descriptor, watch)

    def events(self) -> Iterator[tuple[int, int, str]]:
        """Yields the watch, the mask and the name of each event, until the queue is empty. Raises OSError if events were dropped."""
        data = b""
        with suppress(BlockingIOError):
            while data := data or os.read(self._descriptor, 4096):
                watch, mask, size = _EVENT.unpack_from(data)
                if mask & IN_Q_OVERFLOW:
                    raise OSError("inotify has dropped events")
                yield watch, mask, os.fsdecode(data[_EVENT.size : _EVENT.size + size].rstrip(b"\0"))
                data = data[_EVENT.size + size :]
