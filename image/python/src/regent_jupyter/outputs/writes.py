"""
The lowest layer of a save. A merge goes through the contents manager's `save`, so that other extensions and their hooks take part. This
layer makes sure that it replaces only the file that it has read, and changes no other file.
"""

import asyncio
import hashlib
import os
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import IO, Any, cast, override

from tornado.web import HTTPError

from regent_jupyter.contents.manager import Model
from regent_jupyter.versions.manager import VersionedContentsManager

from .notebook_file import serialized
from .runs import Json


@dataclass
class MergeWrite:
    os_path: str
    # Replaces the file with these bytes.
    replace: Callable[[bytes], Awaitable[None]]
    # What `replace` raised. The layers above would wrap it, or free earlier versions if the share is full.
    error: Exception | None = None
    is_active: bool = True


_merge: ContextVar[MergeWrite | None] = ContextVar("merge", default=None)
_hashes: ContextVar[dict[str, str] | None] = ContextVar("hashes", default=None)


@contextmanager
def merging(write: MergeWrite) -> Generator[None]:
    token = _merge.set(write)
    try:
        yield
    except HTTPError as error:
        raise write.error or error from None
    finally:
        # A task that a hook has started inherits the context.
        write.is_active = False
        _merge.reset(token)


@contextmanager
def hashing() -> Generator[dict[str, str]]:
    """Yields the hashes of the files that the block writes, by path. Reading them back could give another program's content."""
    token = _hashes.set(hashes := {})
    try:
        yield hashes
    finally:
        _hashes.reset(token)


class _HashingFile:
    def __init__(self, file: IO[Any], encoding: str) -> None:
        self.digest = hashlib.sha256()
        self._file = file
        self._encoding = encoding

    def write(self, data: str | bytes) -> int:
        self.digest.update(data.encode(self._encoding) if isinstance(data, str) else data)
        return self._file.write(data)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._file, name)


class MergeWritingContentsManager(VersionedContentsManager):
    @override
    async def save(self, model: Model, path: str = "") -> Model:
        write = _merge.get()
        if write is None or not write.is_active or (os_path := self._get_os_path(path)) == write.os_path:
            return await super().save(model, path)
        # This is the text half of a Jupytext pair. Its code is unchanged, but it must not be older than the notebook.
        with suppress(FileNotFoundError):
            await asyncio.to_thread(os.utime, os_path)
        return {"path": path, "last_modified": datetime.now(UTC)}

    @override
    async def _save_notebook(self, os_path: str, nb: Json, capture_validation_error: dict[str, Any] | None = None) -> None:
        write = _merge.get()
        if write is None or not write.is_active:
            return await super()._save_notebook(os_path, nb, capture_validation_error)
        try:
            return await write.replace(await asyncio.to_thread(serialized, nb))
        except Exception as error:
            write.error = error
        raise HTTPError(409, "Kept outputs were not written, and will be tried again")

    @override
    @contextmanager
    def atomic_writing(self, os_path: str, text: bool = True, encoding: str = "utf-8") -> Generator[IO[Any]]:
        hashes = _hashes.get()
        with super().atomic_writing(os_path, text, encoding) as file:
            if hashes is None:
                yield file
            else:
                yield cast(IO[Any], hashed := _HashingFile(file, encoding))
                hashes[os_path] = hashed.digest.hexdigest()
