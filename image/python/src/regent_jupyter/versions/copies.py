"""
Copies of what was just saved, until the index has them. A link would not do, because a program can rewrite the file in place.

Creating a file on the share takes many round trips, so a save only appends to a log that is already open. Each record is a line of JSON
with the fields of `Copy` and a checksum, followed by the content. Records fill whole blocks, because FUSE makes two requests of a write
that starts within one.
"""

import json
import os
import secrets
import threading
import zlib
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import reduce
from io import FileIO
from itertools import chain
from typing import IO, NamedTuple

from regent_jupyter.contents.stream import Content, pieces_of, write_pieces
from regent_jupyter.contents.trees import is_placeholder

from .files import BLOCK_BYTES, is_full

MAX_HEADER_BYTES = 1 << 16


class Copy(NamedTuple):
    id: int
    path: str
    modified_s: float
    mode: int
    # The id that the content gets as the first checkpoint of a notebook that has none. 0 for other files.
    checkpoint_id: int
    author: str = ""
    access: str = ""


class _Fingerprint(NamedTuple):
    modified_s: float
    size: int
    crc: int


class Copies:
    def __init__(self, folder: str) -> None:
        self.folder = folder
        self._lock = threading.Lock()
        self._log: FileIO | None = None
        self._is_empty = True
        # The latest copy of each path, for as long as the store has it.
        self._latest: dict[str, _Fingerprint] = {}

    def add(self, copy: Copy, content: Content) -> None:
        crc = _crc(content)
        header = json.dumps({**copy._asdict(), "size": content.size, "crc": crc}).encode()
        header += b" " * (-(len(header) + 1 + content.size) % BLOCK_BYTES) + b"\n"
        with self._lock:
            try:
                self._append(header, content)
            except OSError as error:
                # The share may have been mounted again since the log was opened.
                if is_full(error):
                    raise
                self._append(header, content)
            self._latest[copy.path] = _Fingerprint(copy.modified_s, content.size, crc)

    def is_latest(self, path: str, file: str, status: os.stat_result) -> bool:
        """Whether the file still has the content of the latest copy of `path`. Reads the file."""
        latest = self._latest.get(path)
        if latest is None or latest.size != status.st_size or abs(latest.modified_s - status.st_mtime) > 1e-5:
            return False
        with open(file, "rb") as source:
            return _crc(pieces_of(source)) == latest.crc

    def forget_latest(self) -> None:
        self._latest.clear()

    def close_logs(self) -> list[str]:
        """Starts a new log if the open one has records, and returns the paths of all closed logs."""
        with self._lock:
            if not self._is_empty:
                self._close()
                with suppress(OSError):
                    self._open()
            try:
                logs = [os.path.join(self.folder, name) for name in os.listdir(self.folder)]
            except FileNotFoundError:
                logs = []
            if self._log and self._log.name not in logs:
                self._close()
            # This succeeds only if the file is no longer open here, as after the crash of another host.
            for placeholder in filter(is_placeholder, logs):
                with suppress(OSError):
                    os.unlink(placeholder)
            return [log for log in logs if not is_placeholder(log) and (not self._log or log != self._log.name)]

    def forget_log(self) -> None:
        """Closes the open log and forgets the latest copies, because the store may have been removed, or its mount may have died."""
        with self._lock:
            self._close()
            self.forget_latest()

    def _append(self, header: bytes, content: Content) -> None:
        log = self._log or self._open()
        start, self._is_empty = log.tell(), False
        try:
            pieces = iter(content)
            write_pieces(log.fileno(), chain([header + next(pieces, b"")], pieces), paces=False)
        except OSError:
            # Nothing may follow an incomplete record.
            with suppress(OSError):
                log.truncate(start)
            self._close()
            raise

    def _open(self) -> FileIO:
        self._log = FileIO(os.path.join(self.folder, secrets.token_hex(8)), "x")
        return self._log

    def _close(self) -> None:
        log, self._log, self._is_empty = self._log, None, True
        if log:
            with suppress(OSError):
                log.close()


def read(log: str) -> Iterator[tuple[Copy, Content]]:
    for copy, size, crc, file in _records(log):
        if _crc(content := Content(file, size)) == crc:
            yield copy, content


def _crc(pieces: Iterable[bytes]) -> int:
    return reduce(lambda crc, piece: zlib.crc32(piece, crc), pieces, 0)


def last_id(log: str) -> int:
    return max((max(copy.id, copy.checkpoint_id) for copy, *_ in _records(log)), default=0)


def _records(log: str) -> Iterator[tuple[Copy, int, int, IO[bytes]]]:
    """Yields each header with the file, positioned at the content. Ends at a record that a crash has cut short."""
    with suppress(FileNotFoundError), open(log, "rb") as file:
        length = os.fstat(file.fileno()).st_size
        while True:
            try:
                fields = json.loads(file.readline(MAX_HEADER_BYTES))
                copy = Copy(**{name: fields[name] for name in Copy._fields if name in fields})
                size, crc = int(fields["size"]), fields["crc"]
            except (ValueError, TypeError, KeyError):
                return
            if (end := file.tell() + size) > length:
                return
            yield copy, size, crc, file
            file.seek(end)
