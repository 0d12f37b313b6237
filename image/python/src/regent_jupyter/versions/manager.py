"""Jupyter's contents API with history."""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from contextvars import ContextVar, copy_context
from dataclasses import dataclass
from functools import partial
from typing import IO, Any, cast, override

import nbformat
from tornado.web import HTTPError
from traitlets import default

import regent
from regent_checkpoint import room
from regent_jupyter.container import data
from regent_jupyter.container.settings import versions_bytes
from regent_jupyter.contents.access import Access, narrowed
from regent_jupyter.contents.aside import restore_file
from regent_jupyter.contents.atomic import KeepPrevious, Previous
from regent_jupyter.contents.checkpoints import AtomicCheckpoints
from regent_jupyter.contents.manager import AtomicContentsManager, Model, decode_file
from regent_jupyter.contents.paths import mode_of
from regent_jupyter.contents.tree_copy import move
from regent_jupyter.contents.trees import creating_parents, status_of
from regent_jupyter.contents.uploads import LAST, Upload

from . import legacy
from .checkpoints import VersionCheckpoints
from .errors import http_errors
from .files import is_full
from .history import History, former_access, pieces
from .interim import is_interim
from .pairs import update_pair
from .store import is_kept
from .version import Version

# CephFS frees the space of a deleted file in the background, and reports it about 2 s later.
ROOM_TIMEOUT_S, ROOM_RETRY_S = 6, 1


@dataclass
class _Written:
    """What a save learns on its way, which spares its copy further requests to the share."""

    os_path: str
    content: bytes | None = None
    # The file's own model. For a paired notebook, Jupytext answers with the time of the text file instead.
    model: Model | None = None
    access: Access | None = None


_written: ContextVar[_Written | None] = ContextVar("written", default=None)


class VersionedContentsManager(AtomicContentsManager):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.history = History(self.root_dir)
        # Requests that wait for the store must not occupy the threads that uploads and listings need.
        self._history_threads = ThreadPoolExecutor(8)

    @default("checkpoints")
    def _checkpoints_default(self) -> VersionCheckpoints:
        return VersionCheckpoints(self, cast(AtomicCheckpoints, self.checkpoints_class(**self.checkpoints_kwargs)))

    @property
    def _checkpoints(self) -> VersionCheckpoints:
        return cast(VersionCheckpoints, self.checkpoints)

    async def in_history_thread[T](self, work: Callable[..., T], *args: Any) -> T:
        return await asyncio.get_running_loop().run_in_executor(self._history_threads, copy_context().run, partial(work, *args))

    def os_path(self, path: str) -> str:
        return self._get_os_path(path)

    def is_excluded(self, path: str) -> bool:
        return not self.allow_hidden and "/." in f"/{self._relative(self._get_os_path(path))}"

    def history_path(self, path: str) -> str:
        """Normalizes an API path. Raises HTTPError if it is hidden, outside the root or in a data folder."""
        if data.locate(self.root_dir, path, follows_last=False):
            raise HTTPError(404, data.NO_VERSIONS)
        relative = self._relative(self._get_os_path(path))
        if self.is_excluded(path):
            raise HTTPError(404, f"Hidden files have no versions: {relative}")
        return relative

    @override
    async def save(self, model: Model, path: str = "") -> Model:
        is_notebook = model.get("type") == "notebook" and "content" in model and model.get("chunk") is None
        save = self._save_notebook_model if is_notebook else super().save
        written = _Written(os_path := self._get_os_path(path))
        token = _written.set(written)
        try:
            with self.history.store.saves.running():
                saved = await self.with_room(os_path, lambda: save(model, path), lambda: _needed_bytes(model, os_path))
                if saved["type"] != "directory" and model.get("chunk") in (None, LAST):
                    await self._keep_saved(model, written.model or saved, written)
                return saved
        except HTTPError as error:
            if is_full(error) and model.get("chunk") is not None:
                # Its chunks would keep the share full, and later saves would displace the history.
                async with self._upload_lock:
                    with suppress(OSError):
                        await asyncio.to_thread(lambda: Upload(os_path).discard())
            raise
        finally:
            _written.reset(token)

    @override
    async def get(
        self, path: str, content: bool = True, type: str | None = None, format: str | None = None, require_hash: bool = False
    ) -> Model:
        model = await super().get(path, content, type, format, require_hash)
        if (written := _written.get()) and written.os_path == self._get_os_path(path):
            written.model = {"last_modified": model["last_modified"], "size": model["size"]}
        return model

    async def list_versions(self, path: str) -> list[Version]:
        with http_errors(f"list the versions of {path.strip('/')}"):
            return await self.in_history_thread(self.history.listing, self.history_path(path))

    async def find_version(self, path: str, version_id: str) -> Version:
        if version_id == legacy.NAME:
            with http_errors(f"find the checkpoint of {path}"):
                version = await self.in_history_thread(self._checkpoints.newest, self.history_path(path))
        else:
            version = next((each for each in await self.list_versions(path) if str(each.id) == version_id), None)
        if version:
            return version
        raise HTTPError(404, f'"{path.strip("/")}" has no version "{version_id}"')

    async def restore_with_pair(self, path: str, version_id: str, target: str) -> str | None:
        """Calls `restore_version`, and then updates the paired Jupytext file, outside any lock that a subclass takes in that method."""
        is_replacing = await self.file_exists(target)
        copy = await self.restore_version(path, version_id, target)
        if is_replacing:
            try:
                await update_pair(self, self.history_path(target))
            except HTTPError as error:
                self.log.warning("Cannot update the file that is paired with %r: %s", target, error)
        return copy

    async def restore_version(self, path: str, version_id: str, target: str) -> str | None:
        """
        Writes a version to `target`, which must be a free name or the version's own file. Replaced content becomes a version. If the
        history cannot hold that content, this returns the path of a copy.
        """
        version, target = await self.find_version(path, version_id), self.history_path(target)
        copy = None
        with http_errors(f'restore "{target}"'):
            exists = await self.in_history_thread(status_of, self._get_os_path(target))
            if exists and (target != version.path or version.type != "file"):
                raise HTTPError(409, f'"{target}" already exists. Restore under another name.')
            if version.is_deleted_outside and version.type == "directory":
                for each in await self.in_history_thread(self.history.deleted_outside, version.path):
                    if each.type == "file":
                        await self._write_version(each, target + each.path.removeprefix(version.path))
            elif version.kind != "deleted" or version.is_deleted_outside or not await self._move_back(version, target):
                copy = await self._write_version(version, target)
                if version.deletion and target == version.path:
                    await self.in_history_thread(self.history.reattach, version)
        self.emit(data={"action": "save", "path": target})
        return copy

    def restore_from(self, file: IO[bytes], version: Version, target: str) -> str | None:
        """Writes an open version to `target`. Returns the path of a copy, if the history cannot hold the replaced content. Blocks."""
        keep = (lambda: not self.is_excluded(target) and self.history.keep_now(target)) if target == version.path else None
        # Like a file from the trash, it returns with its time, which make and Jupytext compare with that of other files.
        modified_s = version.modified_s if version.is_deleted_outside else None
        with creating_parents(self._get_os_path(target), partial(self.history.deleted.folder_access, version)):
            access = None if mode_of(self._get_os_path(target)) else former_access(version, file)
            # The file may have been restricted since.
            if access and version.blob and (latest := self.history.latest_access(version)):
                access = narrowed(access, latest)
            return restore_file(self.root_dir, target, pieces(version, file), keep, access, modified_s)

    async def purge_history(self, path: str) -> None:
        """Removes every version and deleted copy of a file, or of a folder and everything below it."""
        with http_errors(f"purge the history of {path}"):
            await self.in_history_thread(self.history.purge, self.history_path(path))

    async def purge_version(self, path: str, version_id: str) -> None:
        version = await self.find_version(path, version_id)
        with http_errors(f"purge a version of {path}"):
            if version.is_deleted_outside:
                await self.in_history_thread(self.history.purge_live, version.path)
            else:
                await self.in_history_thread(self.history.purge, version.path, version.id)

    @override
    def _keep_previous(self, os_path: str) -> KeepPrevious:
        written = _written.get()

        def keep(previous: Previous) -> bool:
            if written and written.os_path == os_path:
                written.access = previous.access
            return self.history.keep_previous(self._relative(os_path), previous)

        return keep

    @override
    async def _copy_file(self, source: str, target: str, size: int, is_new: bool) -> None:
        await self.with_room(target, partial(super()._copy_file, source, target, size, is_new), lambda: size)
        await self.in_history_thread(self.history.keep_saved, self._relative(target))

    @override
    async def _save_notebook(self, os_path: str, nb: Any, capture_validation_error: dict[str, Any] | None = None) -> None:
        content = await asyncio.to_thread(_serialized, nb, capture_validation_error)
        await self._write(os_path, content)
        if (written := _written.get()) and written.os_path == os_path:
            written.content = content

    async def _keep_saved(self, model: Model, saved: Model, written: _Written) -> None:
        path, is_notebook = self._relative(written.os_path), model["type"] == "notebook"
        self.history.interim.note_save(path, saved["last_modified"], saved["size"])
        if is_interim():
            return
        if self.is_excluded(path) or not is_kept(saved["size"]):
            if is_notebook:
                await self._checkpoints.ensure_file(path)
            return

        def keep() -> None:
            content = written.content
            if not is_notebook and model.get("chunk") is None:
                with suppress(HTTPError):
                    content = decode_file(model)
            # A subclass may have written something else.
            known = (content, saved["last_modified"].timestamp()) if content is not None and len(content) == saved["size"] else None
            self.history.keep_saved(path, known, written.access, is_notebook)

        await asyncio.to_thread(keep)

    @override
    async def _discard(self, os_path: str) -> None:
        if not (versions_bytes() and await self.in_history_thread(self.history.deleted.delete, self._relative(os_path))):
            await super()._discard(os_path)

    @override
    async def _move(self, source: str, target: str) -> None:
        if not versions_bytes():
            return await super()._move(source, target)
        await self.in_history_thread(self.history.rename, self._relative(source), self._relative(target), partial(move, source, target))

    def _relative(self, os_path: str) -> str:
        relative = os.path.relpath(os_path, self.root_dir)
        return "" if relative == "." else relative

    async def _move_back(self, version: Version, target: str) -> bool:
        return await self.in_history_thread(self.history.deleted.move_back, version, target)

    async def _write_version(self, version: Version, target: str) -> str | None:
        # Making room may remove the version, so it is opened first.
        with await self.in_history_thread(self.history.open, version) as file:
            write = partial(self.in_history_thread, self.restore_from, file, version, target)
            copy = await self.with_room(self._get_os_path(target), write, lambda: version.size)
        # Otherwise the file's newest version would be the content that was just replaced.
        if target == version.path:
            await self.in_history_thread(self.history.keep_saved, target)
        return copy

    async def _save_notebook_model(self, model: Model, path: str) -> Model:
        """Signs and saves a notebook. Jupyter's own method lists the checkpoints, and would wait for the store."""
        path = path.strip("/")
        os_path = self._get_os_path(path)
        self.run_pre_save_hooks(model=model, path=path)
        invalid: dict[str, Any] = {}
        try:
            # Both steps wait for the share, so they run side by side. Each changes its notebook, so each has its own.
            signed, notebook = (nbformat.from_dict(model["content"]) for _ in range(2))
            # This removes the cells' marks of trust, and rejects malformed cells before anything is written.
            self.notary.check_cells(notebook)
            signing = asyncio.get_running_loop().run_in_executor(None, self.check_and_sign, signed, path)
            try:
                await self._save_notebook(os_path, notebook, capture_validation_error=invalid)
            finally:
                await signing
        except HTTPError:
            raise
        except Exception as error:
            raise HTTPError(500, f"Cannot save {path}: {error}") from error
        return await self._announce_save(path, self.validate_notebook_model(model, invalid).get("message"))

    async def with_room[T](self, target: str, write: Callable[[], Awaitable[T]], size: Callable[[], int | None]) -> T:
        """Runs `write`. If the share is full, retries after dropping saved variables, then as much history as it needs, then all."""
        attempts, deadline = [False, True], 0.0
        while True:
            try:
                return await write()
            except (OSError, HTTPError) as error:
                if not is_full(error):
                    raise
                if time.monotonic() < deadline:
                    await asyncio.sleep(ROOM_RETRY_S)
                    continue
                has_room = await asyncio.to_thread(lambda: _drop_checkpoints(target, size() or 0))
                while attempts and not has_room:
                    has_room = await self._make_room(target, size, attempts.pop(0))
                if not has_room:
                    raise
                deadline = time.monotonic() + ROOM_TIMEOUT_S

    async def _make_room(self, target: str, size: Callable[[], int | None], is_last_attempt: bool) -> bool:
        try:
            return await self.in_history_thread(lambda: self.history.store.make_room(target, size(), is_last_attempt))
        except OSError as error:
            self.log.warning("Cannot free earlier versions: %s", error)
            return False


def _drop_checkpoints(target: str, size: int) -> bool:
    """Returns whether that has freed space on the target's disk."""
    with suppress(OSError):
        if os.stat(os.path.dirname(os.path.realpath(target))).st_dev == regent.FOLDER.stat().st_dev:
            return room.make_room(regent.FOLDER, size)
    return False


def _serialized(notebook: Any, invalid: dict[str, Any] | None) -> bytes:
    text = nbformat.writes(notebook, capture_validation_error=invalid)
    # CPython extends an unshared string in place, which spares a large notebook one copy.
    text += "\n"
    return text.encode()


def _needed_bytes(model: Model, os_path: str) -> int | None:
    """Estimates the bytes that a save, or the rest of a chunked upload, needs. Returns None if the upload states no `size`."""
    content = model.get("content")
    if model.get("chunk") not in (None, LAST):
        return max(0, size - Upload(os_path).received_bytes()) if isinstance(size := model.get("size"), int) else None
    if model.get("type") == "notebook":
        content = nbformat.writes(nbformat.from_dict(content))
    if not isinstance(content, str):
        return 0
    return len(content) * 3 // 4 if model.get("format") == "base64" else len(content.encode(errors="replace"))
