"""
Chunked uploads. The chunks collect in a staged file, which replaces the target after the last one. Each is synced before it is
acknowledged, so an upload can continue on the next server. A client may repeat a chunk whose response it did not receive.

An upload has two entries in STAGING: its record, and its staged file or a link to that file beside the target. Writing the record costs
several times as much as a chunk, so it changes only with the length of the chunks. The staged file's size tells how many have arrived.
"""

import hashlib
import json
import os
import secrets
import stat
from contextlib import suppress
from typing import NamedTuple

from regent_jupyter.container import data
from regent_jupyter.container.share import require_space

from .atomic import KeepPrevious, commit, replacement_file, writable_target
from .staging import BESIDE_PREFIX, CHUNKS_PREFIX, STAGING, UPLOAD_PREFIX, chunks_file, is_beside_target, remove_chunks, staging_folder
from .stream import copy_into, write_pieces
from .trees import is_unchanged, status_of, sync_path

FIRST, LAST = 1, -1
# The number of the last chunk in the record, until that chunk is stored.
ENDING = 0
PRIVATE = 0o600


class OutOfOrderError(Exception):
    """The chunk does not continue an upload."""


class Record(NamedTuple):
    """A chunk and its byte range, recorded before it is written. All later chunks in the staged file have the same length."""

    chunk: int
    start: int
    end: int

    def start_of(self, chunk: int, size: int) -> int:
        """Returns the offset of a chunk in a staged file of that size. Raises OutOfOrderError unless it is the latest or the next one."""
        if size < self.start:
            raise OutOfOrderError("earlier chunks are missing")
        if self.chunk in (ENDING, LAST):
            if chunk != LAST:
                raise OutOfOrderError(f"chunk {chunk} follows the last chunk")
            return self.start
        length = self.end - self.start
        count, rest = divmod(size - self.start, length) if length else (1, 0)
        latest = self.chunk + count - 1
        if chunk == latest + 1 or (chunk == LAST and count and not rest):
            return self.start + count * length
        if chunk == latest and count:
            return self.start + (count - 1) * length
        raise OutOfOrderError(f"chunk {latest + 1} is incomplete" if chunk == LAST else f"chunk {chunk} does not follow chunk {latest}")


class _State(NamedTuple):
    file: str
    status: os.stat_result | None
    record: Record | None


# The state in which this server left each unfinished upload. While the staged file is unchanged, a chunk needs nothing from STAGING.
_states: dict[str, _State] = {}


class Upload:
    def __init__(self, path: str) -> None:
        self._target = writable_target(path)
        key = hashlib.sha256(os.fsencode(self._target)).hexdigest()
        self._entry = os.path.join(STAGING, CHUNKS_PREFIX + key)
        self._record = os.path.join(STAGING, f"{UPLOAD_PREFIX}{key}.json")
        # The staged file, once `add` has stored the last chunk.
        self._complete: str | None = None

    def add(self, chunk: int, content: bytes) -> int:
        """Stores a chunk and returns the number of bytes received so far."""
        require_space(self._target)
        if chunk == FIRST:
            self._reset()
            self._write_record(Record(FIRST, 0, len(content)))
            self._create()
        file, status, record = self._load()
        if status is None or record is None:
            return self._add_without_upload(chunk, content, record)
        with open(os.open(file, os.O_WRONLY | os.O_NOFOLLOW), "wb", buffering=0) as staged:
            # NFS revalidates the size when a file is opened.
            size = os.fstat(staged.fileno()).st_size
            start = record.start_of(chunk, size)
            end = start + len(content)
            if chunk == LAST or not content or len(content) != record.end - record.start:
                if size > start:
                    staged.truncate(start)
                self._write_record(record := Record(ENDING if chunk == LAST else int(chunk), start, end))
            staged.seek(start)
            write_pieces(staged.fileno(), [content])
            os.fsync(staged.fileno())
            status = os.fstat(staged.fileno())
        if chunk == LAST:
            self._write_record(Record(LAST, start, end))
            self._complete = file
        else:
            _states[self._entry] = _State(file, status, record)
        return end

    def finish(self, keep: KeepPrevious | None = None) -> None:
        """Replaces the target. The record stays until it expires, to recognize a repeated last chunk."""
        if self._complete is None:
            return
        if self._needs_copy(self._complete):
            with replacement_file(self._target, keep=keep) as file:
                copy_into(self._complete, file)
        else:
            with open(self._complete, "rb") as file:
                commit(file, self._target, keep=keep)
        with suppress(OSError):
            remove_chunks(self._entry)

    def may_copy(self) -> bool:
        """Whether `finish` may have to copy the new content to its folder, or the old content to the share."""
        return self._complete is not None and (is_beside_target(self._complete) or self._needs_copy(self._complete))

    def received_bytes(self) -> int:
        return status.st_size if (status := self._load().status) else 0

    def discard(self) -> None:
        """Frees the chunks of an incomplete upload. The record stays, so that later chunks are refused."""
        if (record := self._load().record) is None or record.chunk != LAST:
            remove_chunks(self._entry)

    def _placement(self) -> tuple[str, int]:
        """Returns the folder from which a rename can replace the target, and the mode in which to create the file there."""
        status = status_of(self._target)
        folder = staging_folder(self._target, status.st_dev if status else None)
        return folder, PRIVATE if status and folder != STAGING else 0o666

    def _needs_copy(self, file: str) -> bool:
        folder, mode = self._placement()
        # If the target was deleted during the upload, only a new file gets the folder's default access.
        return folder != os.path.dirname(file) or (mode != PRIVATE and stat.S_IMODE(os.stat(file).st_mode) == PRIVATE)

    def _create(self) -> str:
        folder, mode = self._placement()
        # A data folder may be an object store, which would send the whole file again for each chunk.
        if folder == STAGING or data.is_within(folder, data.ROOT):
            file = self._entry
        else:
            # The link comes first, so that the sweep finds every staged file.
            os.symlink(file := os.path.join(folder, BESIDE_PREFIX + secrets.token_hex(12)), self._entry)
            sync_path(STAGING)
        os.close(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode))
        return file

    def _load(self) -> _State:
        if (known := _states.pop(self._entry, None)) and is_unchanged(known.status, status_of(known.file)):
            return known
        try:
            with open(self._record) as text:
                record = Record(*json.load(text))
        except (FileNotFoundError, TypeError, ValueError):
            record = None
        # Format 1 has this name, and records each chunk after writing it, so the file may be longer than its record says.
        if record and status_of(former := self._record.removesuffix(".json")):
            os.truncate(former, min(record.end, os.stat(former).st_size))
            os.replace(former, self._entry)
        return _State(file := chunks_file(self._entry), status_of(file), record)

    def _write_record(self, record: Record) -> None:
        # No other server reads the replaced record, and retaining it would take space that a nearly full share needs for the next one.
        with replacement_file(self._record, "ascii", keep=lambda _: True) as file:
            json.dump(record, file)

    def _reset(self) -> None:
        os.makedirs(STAGING, mode=0o700, exist_ok=True)
        _states.pop(self._entry, None)
        remove_chunks(self._entry)
        for path in (self._record.removesuffix(".json"), self._record):
            with suppress(FileNotFoundError):
                os.unlink(path)

    def _add_without_upload(self, chunk: int, content: bytes, record: Record | None) -> int:
        """In Jupyter's API, a last chunk without a first one creates the file or appends to it. A repeated one must do neither."""
        if chunk != LAST or (record and record.chunk != LAST):
            raise OutOfOrderError("no upload is in progress")
        if record and self._is_committed(record, content):
            return record.end
        if record and status_of(self._entry):
            raise OutOfOrderError("its temporary file was removed")
        self._reset()
        with open(self._create(), "wb", buffering=0) as staged:
            with suppress(FileNotFoundError):
                if stat.S_ISREG(os.stat(self._target).st_mode):
                    copy_into(self._target, staged)
            write_pieces(staged.fileno(), [content])
            self._complete = staged.name
            return staged.tell()

    def _is_committed(self, record: Record, content: bytes) -> bool:
        with suppress(FileNotFoundError), open(self._target, "rb") as file:
            file.seek(record.start)
            return file.read(len(content) + 1) == content
        return False
