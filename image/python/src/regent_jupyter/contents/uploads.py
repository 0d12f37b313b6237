"""
Chunked uploads. The chunks collect on the share and replace the target after the last one, so an upload can continue on the next server.
A client may repeat a chunk whose response it did not receive.
"""

import hashlib
import json
import os
import shutil
from contextlib import suppress
from typing import NamedTuple

from .atomic import KeepPrevious, commit, replacement_file, replacing, writable_target
from .staging import STAGING, UPLOAD_PREFIX, staging_folder
from .stream import copy_into

FIRST, LAST = 1, -1


class OutOfOrderError(Exception):
    """The chunk does not continue an upload."""


class Progress(NamedTuple):
    """The latest chunk that was stored completely, and its byte range."""

    chunk: int
    start: int
    end: int


class Upload:
    def __init__(self, path: str) -> None:
        self._target = writable_target(path)
        os.makedirs(STAGING, mode=0o700, exist_ok=True)
        self._data = os.path.join(STAGING, UPLOAD_PREFIX + hashlib.sha256(os.fsencode(self._target)).hexdigest())
        self._record = f"{self._data}.json"

    def add(self, chunk: int, content: bytes) -> int:
        """Stores a chunk and returns the number of bytes received so far."""
        progress = self._progress()
        if chunk == FIRST:
            self._reset()
            start = 0
        elif progress is not None and self._is_staged():
            if chunk not in (progress.chunk, progress.chunk + 1, LAST):
                raise OutOfOrderError(f"chunk {chunk} does not follow chunk {progress.chunk}")
            start = progress.start if chunk == progress.chunk else progress.end
        elif chunk != LAST or (progress is not None and progress.chunk != LAST):
            raise OutOfOrderError("no upload is in progress")
        elif progress is not None and self._is_committed(progress, content):
            return progress.end
        else:
            return self._append_to_target(content)
        with open(self._data, "wb" if chunk == FIRST else "r+b") as file:
            file.seek(start)
            file.write(content)
            end = file.truncate()
            os.fsync(file.fileno())
        with replacing(self._record) as staged, open(staged, "w") as file:
            json.dump(Progress(chunk, start, end), file)
        return end

    def finish(self, keep: KeepPrevious | None = None) -> None:
        """Replaces the target. The record stays until it expires, to recognize a repeated last chunk."""
        if not self._is_staged():
            return
        if not self.needs_copy():
            with open(self._data, "rb") as file:
                commit(file, self._target, keep=keep)
        else:
            with replacement_file(self._target, keep=keep) as file:
                copy_into(self._data, file)
            os.unlink(self._data)

    def needs_copy(self) -> bool:
        """Whether `finish` must copy the whole file, because it must be staged in the target's own folder."""
        return staging_folder(self._target) != STAGING

    def received_bytes(self) -> int:
        return os.stat(self._data).st_size if self._is_staged() else 0

    def discard(self) -> None:
        """Frees the chunks of an incomplete upload. The record stays, so that later chunks are refused."""
        if (progress := self._progress()) is None or progress.chunk != LAST:
            with suppress(FileNotFoundError):
                os.unlink(self._data)

    def _is_staged(self) -> bool:
        """Whether the upload's staged file exists. os.path.exists() would also be false if the share failed."""
        try:
            os.stat(self._data)
        except FileNotFoundError:
            return False
        return True

    def _progress(self) -> Progress | None:
        try:
            with open(self._record) as file:
                return Progress(*json.load(file))
        except (FileNotFoundError, TypeError, ValueError):
            return None

    def _reset(self) -> None:
        for path in (self._data, self._record):
            with suppress(FileNotFoundError):
                os.unlink(path)

    def _is_committed(self, progress: Progress, content: bytes) -> bool:
        with suppress(FileNotFoundError), open(self._target, "rb") as file:
            file.seek(progress.start)
            return file.read(len(content) + 1) == content
        return False

    def _append_to_target(self, content: bytes) -> int:
        """
        Stages the target's content followed by this chunk, and returns the size. In Jupyter's API, a last chunk without a first one creates
        the file or appends to it.
        """
        self._reset()
        with suppress(FileNotFoundError):
            shutil.copyfile(self._target, self._data)
        with open(self._data, "ab") as file:
            file.write(content)
            return file.tell()
