"""
A kernel's checkpoint on the share.

    ID.pickle           a header with format and container, then the head
    ID.data/snapshot    the latest complete snapshot
    ID.data/withheld    the entries that the last restore left out
    ID.data/status      see status.py
    ID.data/dropped     exists from the deletion of the chunks by room.py until the next save
    ID.data/SHA256      chunks, which snapshots share

No file stays open, because a kernel with open files does not survive a remount.
"""

import errno
import hashlib
import mmap
import os
import pickle
import socket
import time
import zlib
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, BinaryIO

import regent
from regent_jupyter.container.share import is_outage

from . import room
from .records import Chunk, Head, Snapshot
from .streams import CHUNK_BYTES

FORMAT = 2
EXPIRY_S = 30 * 24 * 3600
RETRY_S = 5
HEAD_BLOCK_BYTES = 16 << 10
# A snapshot up to this size may use the share's reserve.
SMALL_SNAPSHOT_BYTES = 256 << 10


class Store:
    def __init__(self, folder: Path, kernel_id: str) -> None:
        self.folder, self.kernel_id = folder, kernel_id
        self.head_path = folder / f"{kernel_id}.pickle"
        self._data = folder / f"{kernel_id}.data"

    def local_path(self, purpose: str) -> Path:
        """A file that survives a restart of the kernel, but not the container. Its path must not depend on a restored TMPDIR."""
        return Path("/tmp", f"regent-{socket.gethostname()}-{self.kernel_id}.{purpose}")

    def read_header(self) -> dict[str, Any]:
        """Empty if it is missing or corrupt."""
        for path in (self.head_path, self._data / "snapshot"):
            if header := _read(path, lambda file: {"format": 1, **pickle.load(file)}):
                return header
        return {}

    def read_head(self) -> Head | None:
        return _decode(self.head_path)

    def write_head(self, head: Head) -> None:
        """Overwrites in place, which is fast and needs no free space. The checksum detects a torn write."""
        data = _encode(head)
        data += bytes(-len(data) % HEAD_BLOCK_BYTES)
        try:
            _overwrite(self.head_path, data)
        except OSError:
            # The previous head would vouch for outdated values.
            try:
                os.truncate(self.head_path, 0)
            except OSError:
                with suppress(OSError):
                    self.head_path.unlink()
            raise

    def sync_head(self) -> None:
        with suppress(OSError):
            _sync(self.head_path)

    def invalidate(self) -> None:
        """Leaves nothing to restore, but keeps the chunks for %recover."""
        for path in (self.head_path, self._data / "snapshot"):
            with suppress(OSError):
                path.unlink()

    def is_intact(self) -> bool:
        """False after another process has deleted the checkpoint or its chunks."""
        return os.path.exists(self._data / "snapshot") and not os.path.exists(self._data / room.DROPPED)

    def read_snapshot(self, name: str = "snapshot") -> Snapshot:
        return _decode(self._data / name) or Snapshot()

    def write_snapshot(self, snapshot: Snapshot, name: str = "snapshot") -> None:
        data = _encode(snapshot)
        if len(data) > SMALL_SNAPSHOT_BYTES and name == "snapshot":
            _outlasting_outage(lambda: self._require_free(len(data)))
        _outlasting_outage(lambda: self._replace(name, data))
        # This commits the rename. Some network file systems ignore the sync of a directory.
        with suppress(OSError):
            _sync(self._data / name)

    def read_chunk(self, chunk: Chunk) -> bytes:
        if isinstance(chunk, bytes):
            return chunk
        try:
            data = (self._data / chunk).read_bytes()
        except FileNotFoundError:
            raise ValueError(room.REASON if (self._data / room.DROPPED).exists() else "the saved data is missing") from None
        if hashlib.sha256(data).hexdigest() != chunk:
            # A later snapshot of the same value must not reuse it.
            (self._data / chunk).unlink()
            raise ValueError("the saved data is corrupt")
        return data

    def write_chunk(self, data: memoryview) -> str:
        digest = hashlib.sha256(data).hexdigest()

        def write() -> None:
            if digest not in self._files:
                self._require_free(len(data))
                self._replace(digest, data)
                self._files.add(digest)

        _outlasting_outage(write)
        return digest

    def require_space(self, size: int) -> None:
        """Raises OSError if this much data cannot fit, even if every stored chunk is a part of it."""
        if size > CHUNK_BYTES:
            _outlasting_outage(lambda: self._require_free(size - 2 * CHUNK_BYTES * len(self._files)))

    def usable_bytes(self) -> int:
        """Negative if the free space is below the reserve."""
        return room.usable_bytes(self.folder)

    def _require_free(self, size: int) -> None:
        if size > max(0, self.usable_bytes()):
            raise OSError(errno.ENOSPC, "not enough free space on the share")

    def require_chunks(self, chunks: list[Chunk]) -> None:
        """Raises OSError if one was deleted to make room, while its variable was still being pickled."""
        if any(isinstance(chunk, str) and chunk not in self._files for chunk in chunks):
            raise OSError(errno.ENOSPC, "not enough free space on the share")

    def forget_files(self) -> None:
        """Each save lists the chunks once."""
        vars(self).pop("_files", None)

    def delete_unused(self, *snapshots: Snapshot) -> None:
        unused = self._files.difference({"snapshot", "withheld", "status"}, *map(_chunks, snapshots))
        if unused:
            for name in unused.difference(_chunks(self.read_snapshot("withheld"))):
                self._files.discard(name)
                (self._data / name).unlink(missing_ok=True)

    def delete_expired(self) -> None:
        """Applies to the checkpoints of all kernels."""
        for path in self.folder.glob("*"):
            with suppress(OSError):
                head = path.with_suffix(".pickle")
                if time.time() - (head if head.exists() else path).stat().st_mtime > EXPIRY_S:
                    regent.discard(path.stem)

    @cached_property
    def _files(self) -> set[str]:
        with suppress(FileNotFoundError):
            return set(os.listdir(self._data))
        return set()

    def _replace(self, name: str, data: bytes | memoryview) -> None:
        temporary = self._data / f"{os.urandom(8).hex()}.new"
        try:
            _write(temporary, data, sync=True)
            temporary.replace(self._data / name)
        except OSError:
            temporary.unlink(missing_ok=True)
            raise


def _outlasting_outage(write: Callable[[], None]) -> None:
    deadline = time.monotonic() + RETRY_S
    while True:
        try:
            return write()
        except OSError as error:
            if not is_outage(error) or time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def _chunks(snapshot: Snapshot) -> Iterable[Chunk]:
    return (chunk for entry in (snapshot.entries | snapshot.older).values() for chunk in entry.pickle + entry.arrays)


def _overwrite(path: Path, data: bytes) -> None:
    try:
        _write(path, data)
    except OSError as error:
        if error.errno != errno.EFBIG or path.stat().st_size < len(data):
            raise
        # A local cluster with a full disk refuses every write call, even one that needs no space. That does not apply to a mapping.
        with path.open("r+b") as file, mmap.mmap(file.fileno(), len(data)) as mapping:
            mapping.write(data)


def _write(path: Path, data: bytes | memoryview, sync: bool = False) -> None:
    """Creates the folder if it is missing. A file object would cost two more requests to the share."""
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT, 0o600)
    except FileNotFoundError:
        path.parent.mkdir(0o700, parents=True, exist_ok=True)
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT, 0o600)
    try:
        rest = memoryview(data).cast("B")
        while rest:
            rest = rest[os.write(descriptor, rest) :]
        if sync:
            os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_WRONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _encode(record: Head | Snapshot) -> bytes:
    return pickle.dumps({"format": FORMAT, "container": socket.gethostname()}) + zlib.compress(pickle.dumps(record), 1)


def _decode(path: Path) -> Any:
    def parse(file: BinaryIO) -> Any:
        pickle.load(file)
        return pickle.loads(zlib.decompress(file.read()))

    return _read(path, parse)


def _read(path: Path, parse: Callable[[BinaryIO], Any]) -> Any:
    """None if the file is missing or corrupt. Raises OSError if the share keeps failing, because the file may be intact."""
    deadline = time.monotonic() + RETRY_S
    while True:
        try:
            with path.open("rb") as file:
                return parse(file)
        except (FileNotFoundError, NotADirectoryError):
            return None
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)
        except Exception:
            return None
