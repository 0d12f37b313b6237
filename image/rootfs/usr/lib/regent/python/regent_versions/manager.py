"""Jupyter's contents and checkpoint APIs with history."""

import asyncio
import errno
import os
import stat
import time
from collections.abc import Awaitable, Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any

import nbformat
from tornado.web import HTTPError

from regent_atomic import KeepPrevious, replacement_file
from regent_contents import AtomicContentsManager, Model, move
from regent_kernels.share import is_outage
from regent_settings import versions_bytes
from regent_uploads import LAST, Upload

from . import checkpoints, legacy
from .files import is_full, status_of
from .history import History, is_kept
from .interim import is_interim
from .objects import DamagedError
from .store import FOLDER, INDEX
from .version import Version

# A brick of GlusterFS notices free space within 5 s.
ROOM_TIMEOUT_S, ROOM_RETRY_S = 6, 1
STATUS_OF_ERRNO = {
    **dict.fromkeys((errno.ENAMETOOLONG, errno.ELOOP, errno.EXDEV), 400),
    **dict.fromkeys((errno.EACCES, errno.EPERM), 403),
    **dict.fromkeys((errno.EEXIST, errno.EISDIR, errno.ENOTDIR), 409),
    errno.ENOENT: 404,
}


@contextmanager
def http_errors(action: str) -> Generator[None]:
    try:
        yield
    except DamagedError as error:
        raise HTTPError(410, f"Cannot {action}: the version has expired or is damaged") from error
    except OSError as error:
        raise HTTPError(STATUS_OF_ERRNO.get(error.errno or 0, 500), f"Cannot {action}: {error.strerror}") from error


class VersionedContentsManager(AtomicContentsManager):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.history = History(self.root_dir)
        # Requests that wait for the store must not occupy the threads that uploads and listings need.
        self._history_threads = ThreadPoolExecutor(8)
        # The list has the newest checkpoint under two ids, and a client may delete both. These are the second ids, by path.
        self._deleted_aliases: dict[str, str] = {}

    async def in_history_thread[T](self, work: Callable[..., T], *args: Any) -> T:
        return await asyncio.get_running_loop().run_in_executor(self._history_threads, work, *args)

    def history_path(self, path: str) -> str:
        """Normalizes an API path. Raises HTTPError if it is hidden or outside the root."""
        relative = self._relative(self._get_os_path(path))
        if self._is_excluded(path):
            raise HTTPError(404, f"Hidden files have no versions: {relative}")
        return relative

    async def save(self, model: Model, path: str = "") -> Model:
        is_notebook = model.get("type") == "notebook" and "content" in model and model.get("chunk") is None
        save = self._save_notebook_model if is_notebook else super().save
        os_path = self._get_os_path(path)
        try:
            saved = await self._with_room(os_path, lambda: save(model, path), lambda: _needed_bytes(model, os_path))
        except HTTPError as error:
            if is_full(error) and model.get("chunk") is not None:
                # Its chunks would keep the share full, and later saves would displace the history.
                async with self._upload_lock:
                    with suppress(OSError):
                        await asyncio.to_thread(lambda: Upload(os_path).discard())
            raise
        self.history.interim.note_save(self._relative(os_path), saved["last_modified"], saved["size"])
        return saved

    async def list_versions(self, path: str) -> list[Version]:
        with http_errors(f"list the versions of {path.strip('/')}"):
            return await self.in_history_thread(self.history.versions, self.history_path(path))

    async def find_version(self, path: str, version_id: str) -> Version:
        if version_id == legacy.NAME:
            with http_errors(f"find the checkpoint of {path}"):
                version = await self.in_history_thread(self._newest_checkpoint, self.history_path(path))
        else:
            version = next((each for each in await self.list_versions(path) if str(each.id) == version_id), None)
        if version:
            return version
        raise HTTPError(404, f'"{path.strip("/")}" has no version "{version_id}"')

    async def restore_version(self, path: str, version_id: str, target: str) -> None:
        """Writes a version to `target`. Only the file itself is ever replaced, and its content then becomes a version."""
        version, target = await self.find_version(path, version_id), self.history_path(target)
        os_path = self._get_os_path(target)
        with http_errors(f'restore "{target}"'):
            exists = await self.in_history_thread(status_of, os_path)
            if exists and (target != version.path or version.type != "file"):
                raise HTTPError(409, f'"{target}" already exists. Restore under another name.')
            await self.in_history_thread(partial(os.makedirs, os.path.dirname(os_path), exist_ok=True))
            if version.kind != "deleted" or not await self.in_history_thread(self.history.move_back, version, target):
                write = await self._writer_of(version, os_path, None if exists else version.mode)
                await self._with_room(os_path, write, lambda: version.size)
                if version.deletion and target == version.path:
                    await self.in_history_thread(self.history.reattach, version)
        self.emit(data={"action": "save", "path": target})

    async def purge_history(self, path: str) -> None:
        """Removes every version and deleted copy of a file, or of a folder and everything below it."""
        with http_errors(f"purge the history of {path}"):
            await self.in_history_thread(self.history.purge, self.history_path(path))

    async def purge_version(self, path: str, version_id: str) -> Version:
        version = await self.find_version(path, version_id)
        with http_errors(f"purge a version of {path}"):
            await self.in_history_thread(self.history.purge, version.path, version.id)
        return version

    async def list_checkpoints(self, path: str) -> list[Model]:  # pyright: ignore[reportIncompatibleMethodOverride]
        if versions_bytes() and not self._is_excluded(path):
            try:
                return checkpoints.listing(await self.in_history_thread(self.history.versions, self.history_path(path)))
            except OSError as error:
                self._fall_back(error)
        return await super().list_checkpoints(path)

    async def create_checkpoint(self, path: str) -> Model:  # pyright: ignore[reportIncompatibleMethodOverride]
        self._deleted_aliases.pop(path.strip("/"), None)
        with http_errors(f"create a checkpoint of {path.strip('/')}"):
            status = await self.in_history_thread(os.stat, self._get_os_path(path))
            if stat.S_ISREG(status.st_mode) and is_kept(status.st_size) and not self._is_excluded(path):
                create = partial(self.in_history_thread, self.history.checkpoint, self.history_path(path))
                try:
                    return checkpoints.model_of(await self._with_room(FOLDER, create, lambda: status.st_size))
                except OSError as error:
                    self._fall_back(error)
            return await super().create_checkpoint(path)

    async def restore_checkpoint(self, checkpoint_id: str, path: str) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        if await self._is_jupyters_checkpoint(checkpoint_id, path):
            with http_errors(f"restore {path.strip('/')}"):
                return await super().restore_checkpoint(checkpoint_id, path)
        await self.restore_version(path.strip("/"), checkpoint_id, path.strip("/"))

    async def delete_checkpoint(self, checkpoint_id: str, path: str) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        if await self._is_jupyters_checkpoint(checkpoint_id, path):
            return await super().delete_checkpoint(checkpoint_id, path)
        path = self.history_path(path)
        if self._deleted_aliases.get(path) == checkpoint_id:
            del self._deleted_aliases[path]
            return
        version_id = str((await self.purge_version(path, checkpoint_id)).id)
        if checkpoint_id == legacy.NAME:
            self._deleted_aliases[path] = version_id

    def _is_excluded(self, path: str) -> bool:
        return not self.allow_hidden and "/." in f"/{self._relative(self._get_os_path(path))}"

    async def _is_jupyters_checkpoint(self, checkpoint_id: str, path: str) -> bool:
        """Jupyter keeps its own checkpoints of hidden files, and in the container those of a read-only folder."""
        if self._is_excluded(path):
            return True
        folder = os.path.dirname(self._get_os_path(path))
        return checkpoint_id == legacy.NAME and not os.access(folder, os.W_OK) and bool(await super().list_checkpoints(path))

    def _newest_checkpoint(self, path: str) -> Version | None:
        if versions_bytes():
            try:
                return legacy.newest_checkpoint(self.history.versions(path))
            except OSError as error:
                self._fall_back(error)
        return legacy.newest_checkpoint(legacy.versions(self.root_dir, path))

    async def _ensure_checkpoint(self, path: str, size: int) -> None:
        """As in Jupyter, a saved notebook always has a checkpoint. This one never fails the save, makes room or waits for the store."""
        if self._is_excluded(path) or not versions_bytes():
            if not await super().list_checkpoints(path):
                await super().create_checkpoint(path)
            return
        if has_checkpoint := self.history.store.has_checkpoint(path):
            return
        try:
            if is_kept(size):
                await asyncio.to_thread(self.history.offer_checkpoint, path)
            # Jupyter's own checkpoint would supersede one in an index that is not loaded yet.
            elif (has_checkpoint is False or not status_of(INDEX)) and not await super().list_checkpoints(path):
                await super().create_checkpoint(path)
        except (OSError, HTTPError) as error:
            self.log.warning("Cannot create the first checkpoint of %r: %s", path, error)

    def _fall_back(self, error: OSError) -> None:
        """JupyterLab cannot open or save a document without the checkpoint API, so it must outlast an unusable store."""
        if is_outage(error):
            raise HTTPError(500, "The shared storage is unavailable") from error
        self.log.warning("Using .ipynb_checkpoints instead of the history: %s", error)

    def _keep_previous(self, os_path: str) -> KeepPrevious:
        return self.history.keep_previous(self._relative(os_path))

    async def _discard(self, os_path: str) -> None:
        if not (versions_bytes() and await self.in_history_thread(self.history.delete, self._relative(os_path))):
            await super()._discard(os_path)

    async def _move(self, source: str, target: str) -> None:
        if not versions_bytes():
            return await super()._move(source, target)

        def move_unless_taken() -> None:
            # The name may have been taken during the wait for the store.
            if status_of(target) and os.path.exists(target) and not os.path.samefile(source, target):
                raise HTTPError(409, f"File already exists: {self._relative(target)}")
            move(source, target)

        await self.in_history_thread(self.history.rename, self._relative(source), self._relative(target), move_unless_taken)

    def _relative(self, os_path: str) -> str:
        relative = os.path.relpath(os_path, self.root_dir)
        return "" if relative == "." else relative

    async def _writer_of(self, version: Version, os_path: str, mode: int | None) -> Callable[[], Awaitable[None]]:
        """Reads the version first, because making room may remove it. Jupyter's own checkpoint can be larger than memory."""
        content = None if version.id == legacy.ID else await self.in_history_thread(self.history.read, version)

        async def write() -> None:
            with replacement_file(os_path, mode=mode, keep=self._keep_previous(os_path)) as file:
                if content is None:
                    await self.in_history_thread(legacy.copy_into, self._get_os_path(version.path), file)
                else:
                    await self.in_history_thread(file.write, content)

        return write

    async def _save_notebook_model(self, model: Model, path: str) -> Model:
        """Jupyter's own method sees only .ipynb_checkpoints, so it would add a checkpoint at every save."""
        path = path.strip("/")
        os_path = self._get_os_path(path)
        self.run_pre_save_hooks(model=model, path=path)
        invalid: dict[str, Any] = {}
        try:
            self.check_and_sign(notebook := nbformat.from_dict(model["content"]), path)
            await self._save_notebook(os_path, notebook, capture_validation_error=invalid)
        except HTTPError:
            raise
        except Exception as error:
            raise HTTPError(500, f"Cannot save {path}: {error}") from error
        saved = await self.get(path, content=False)
        if not is_interim():
            await self._ensure_checkpoint(self._relative(os_path), saved["size"])
        if message := self.validate_notebook_model(model, invalid).get("message"):
            saved["message"] = message
        self.run_post_save_hooks(model=saved, os_path=os_path)
        self.emit(data={"action": "save", "path": path})
        return saved

    async def _with_room[T](self, target: str, write: Callable[[], Awaitable[T]], size: Callable[[], int | None]) -> T:
        """On a full share, gives up as much history as the write should need, and then all of it."""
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
                while attempts:
                    if await self._make_room(target, size, attempts.pop(0)):
                        break
                else:
                    raise
                deadline = time.monotonic() + ROOM_TIMEOUT_S

    async def _make_room(self, target: str, size: Callable[[], int | None], is_last_attempt: bool) -> bool:
        try:
            return await self.in_history_thread(lambda: self.history.store.make_room(target, size(), is_last_attempt))
        except OSError as error:
            self.log.warning("Cannot free earlier versions: %s", error)
            return False


def _needed_bytes(model: Model, os_path: str) -> int | None:
    """For a chunk, what the rest of its upload needs. None if the client does not state the file's `size`."""
    content = model.get("content")
    if model.get("chunk") not in (None, LAST):
        return max(0, size - Upload(os_path).received_bytes()) if isinstance(size := model.get("size"), int) else None
    if model.get("type") == "notebook":
        content = nbformat.writes(nbformat.from_dict(content))
    if not isinstance(content, str):
        return 0
    return len(content) * 3 // 4 if model.get("format") == "base64" else len(content.encode(errors="replace"))
