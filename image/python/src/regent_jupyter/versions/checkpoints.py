"""
Versions as Jupyter's checkpoints. Jupyter itself has one checkpoint per file, so clients take the first or the last entry of the list, or
the id "checkpoint". All three mean the newest checkpoint.

Extensions such as nbdime bypass the contents manager and ask its `checkpoints`. That object therefore has the whole history, and is of the
generic kind, which returns content instead of naming a file.
"""

import base64
import os
import stat
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, override

import nbformat
from jupyter_server.services.contents.checkpoints import AsyncCheckpoints, AsyncGenericCheckpointsMixin
from tornado.web import HTTPError

from regent_jupyter.container.settings import versions_bytes
from regent_jupyter.container.share import is_outage
from regent_jupyter.contents.checkpoints import AtomicCheckpoints
from regent_jupyter.contents.manager import Model
from regent_jupyter.contents.reading import require_memory
from regent_jupyter.contents.trees import status_of

from . import legacy
from .errors import http_errors
from .store import FOLDER, INDEX, is_kept
from .version import Version

if TYPE_CHECKING:
    from .manager import VersionedContentsManager

MAX_TIME_S = datetime(9999, 1, 1, tzinfo=UTC).timestamp()


class VersionCheckpoints(AsyncGenericCheckpointsMixin, AsyncCheckpoints):
    def __init__(self, manager: "VersionedContentsManager", files: AtomicCheckpoints) -> None:
        """Serves checkpoints from the history, or from `files` (Jupyter's .ipynb_checkpoints) if the history cannot hold them."""
        super().__init__(parent=manager, log=manager.log)
        self._manager, self._history, self._files = manager, manager.history, files
        # The list has the newest checkpoint under two ids, and a client may delete both. These are the second ids, by path.
        self._deleted_aliases: dict[str, str] = {}

    @override
    async def list_checkpoints(self, path: str) -> list[Model]:
        manager = self._manager
        if versions_bytes() and not manager.is_excluded(path):
            try:
                return _listing(await manager.in_history_thread(self._history.versions, manager.history_path(path)))
            except OSError as error:
                self._fall_back(error)
        return await self._files.list_checkpoints(path)

    @override
    async def create_checkpoint(self, contents_mgr: Any, path: str) -> Model:
        manager = self._manager
        self._deleted_aliases.pop(path.strip("/"), None)
        with http_errors(f"create a checkpoint of {path.strip('/')}"):
            status = await manager.in_history_thread(os.stat, manager.os_path(path))
            if stat.S_ISREG(status.st_mode) and is_kept(status.st_size) and not manager.is_excluded(path):
                create = partial(manager.in_history_thread, self._history.checkpoint, manager.history_path(path))
                try:
                    return _model_of(await manager.with_room(FOLDER, create, lambda: status.st_size))
                except OSError as error:
                    self._fall_back(error)
            return await self._files.create_checkpoint(contents_mgr, path)

    @override
    async def restore_checkpoint(self, contents_mgr: Any, checkpoint_id: str, path: str) -> None:
        manager, path = self._manager, path.strip("/")
        if not await self._is_jupyters(checkpoint_id, path):
            copy = await manager.restore_with_pair(path, checkpoint_id, path)
        else:
            with http_errors(f"restore {path}"), open(await self._jupyters_file(checkpoint_id, path), "rb") as file:
                copy = await manager.in_history_thread(manager.restore_from, file, Version(legacy.ID, 0, path, "checkpoint", 0, 0), path)
        if copy:
            # This route's response has no body, so the page learns of the copy from the event.
            self.log.warning("The history cannot hold the replaced content of %r, so it is now in %r", path, copy)
            manager.emit(data={"action": "copy", "path": copy, "source_path": path})

    @override
    async def delete_checkpoint(self, checkpoint_id: str, path: str) -> None:
        manager = self._manager
        if await self._is_jupyters(checkpoint_id, path):
            return await self._files.delete_checkpoint(checkpoint_id, path)
        path = manager.history_path(path)
        if self._deleted_aliases.get(path) == checkpoint_id:
            del self._deleted_aliases[path]
            return
        version = await manager.find_version(path, checkpoint_id)
        with http_errors(f"delete a checkpoint of {path}"):
            await manager.in_history_thread(self._history.purge, path, version.id)
        if checkpoint_id == legacy.NAME:
            self._deleted_aliases[path] = str(version.id)

    @override
    async def rename_all_checkpoints(self, old_path: str, new_path: str) -> None:
        """Renames Jupyter's own checkpoints. The versions in the history were renamed with the file."""
        await self._files.rename_all_checkpoints(old_path, new_path)

    @override
    async def delete_all_checkpoints(self, path: str) -> None:
        """Deletes Jupyter's own checkpoints of a deleted file. Its versions stay in the history."""
        await self._files.delete_all_checkpoints(path)

    @override
    async def get_notebook_checkpoint(self, checkpoint_id: str | Model, path: str) -> Model:
        content = await self._read(checkpoint_id, path)
        try:
            return {"type": "notebook", "content": await self._manager.in_history_thread(nbformat.reads, content, 4)}
        # nbformat raises many kinds of error for a damaged notebook.
        except Exception as error:
            raise HTTPError(400, f"The checkpoint of {path} is not a notebook") from error

    @override
    async def get_file_checkpoint(self, checkpoint_id: str | Model, path: str) -> Model:
        content = await self._read(checkpoint_id, path)
        with suppress(UnicodeDecodeError):
            return {"type": "file", "format": "text", "content": content.decode()}
        return {"type": "file", "format": "base64", "content": base64.b64encode(content).decode()}

    def newest(self, path: str) -> Version | None:
        """Returns the file's newest checkpoint, or None. Blocks."""
        if versions_bytes():
            try:
                return legacy.newest_checkpoint(self._history.versions(path))
            except OSError as error:
                self._fall_back(error)
        return legacy.newest_checkpoint(legacy.versions(self._manager.root_dir, path))

    async def ensure_file(self, path: str) -> None:
        """Creates a checkpoint in .ipynb_checkpoints if a saved notebook has none, as Jupyter does. A failure is only logged."""
        try:
            if versions_bytes() and not self._manager.is_excluded(path):
                has_checkpoint = self._history.store.has_checkpoint(self._manager.history_path(path))
                # Jupyter's own checkpoint would supersede one in an index that is not loaded yet.
                if has_checkpoint or (has_checkpoint is None and status_of(INDEX)):
                    return
            if not await self._files.list_checkpoints(path):
                await self._files.create_checkpoint(self._manager, path)
        except (OSError, HTTPError) as error:
            self._manager.log.warning("Cannot create the first checkpoint of %r: %s", path, error)

    async def _read(self, checkpoint: str | Model, path: str) -> bytes:
        """Returns a checkpoint's content. Also accepts an entry of the checkpoint list, which nbdime passes instead of an id."""
        manager, checkpoint_id = self._manager, checkpoint if isinstance(checkpoint, str) else checkpoint["id"]
        with http_errors(f"read a checkpoint of {path}"):
            if await self._is_jupyters(checkpoint_id, path):
                require_memory(path, os.stat(file := await self._jupyters_file(checkpoint_id, path)).st_size)
                return await manager.in_history_thread(Path(file).read_bytes)
            require_memory(path, (version := await manager.find_version(path, checkpoint_id)).size)
            return await manager.in_history_thread(self._history.read, version)

    async def _is_jupyters(self, checkpoint_id: str, path: str) -> bool:
        """Whether Jupyter stores this checkpoint itself, as it does for hidden files and, in the container, for read-only folders."""
        if self._manager.is_excluded(path):
            return True
        folder = os.path.dirname(self._manager.os_path(path))
        return checkpoint_id == legacy.NAME and not os.access(folder, os.W_OK) and bool(await self._files.list_checkpoints(path))

    async def _jupyters_file(self, checkpoint_id: str, path: str) -> str:
        if checkpoint_id != legacy.NAME or not await self._files.list_checkpoints(path):
            raise HTTPError(404, f'"{path}" has no checkpoint "{checkpoint_id}"')
        return self._files.checkpoint_path(checkpoint_id, path)

    def _fall_back(self, error: OSError) -> None:
        """
        Logs the fallback to .ipynb_checkpoints, or raises HTTPError if the share is unavailable. JupyterLab cannot open or save a document
        without the checkpoint API, so that must work even if the store is unusable.
        """
        if is_outage(error):
            raise HTTPError(500, "The shared storage is unavailable") from error
        self._manager.log.warning("Using .ipynb_checkpoints instead of the history: %s", error)


def modified_at(version: Version) -> datetime:
    return datetime.fromtimestamp(min(max(version.modified_s, 0), MAX_TIME_S), UTC)


def _model_of(version: Version) -> Model:
    return {"id": str(version.id), "last_modified": modified_at(version), "kind": version.kind}


def _listing(oldest_first: list[Version]) -> list[Model]:
    newest = legacy.newest_checkpoint(oldest_first)
    others = [_model_of(version) for version in oldest_first if not version.deletion and version != newest]
    if newest is None:
        return others
    if newest.id == legacy.ID and not others:
        return [_model_of(newest) | {"id": legacy.NAME}]
    return [_model_of(newest) | {"id": legacy.NAME, "kind": "alias"}, *others, _model_of(newest)]
