"""The contents API inside a data folder, without versions, checkpoints or kept outputs."""

import asyncio
import os
import tempfile
from typing import Any, override

from tornado.web import HTTPError

from regent_jupyter.container import data
from regent_jupyter.contents.atomic import KeepPrevious, Previous
from regent_jupyter.contents.manager import AtomicContentsManager, Model
from regent_jupyter.contents.paths import os_path_of
from regent_jupyter.contents.stream import copy_into
from regent_jupyter.contents.trees import remove_tree, require_removable


class _NoCheckpoints:
    """Jupyter's own save creates a checkpoint of a notebook that has none."""

    async def list_checkpoints(self, path: str) -> list[Any]:
        return []


class DataContentsManager(AtomicContentsManager):
    """Serves one call, in a thread with its own event loop. It takes the same paths as the main manager."""

    checkpoints: Any = _NoCheckpoints()

    def __init__(self, main: Any) -> None:
        self._main_root: str = main.root_dir
        self._safety_copies: list[str] = []
        self._upload_lock = asyncio.Lock()
        super().__init__(root_dir="/", notary=main.notary, log=main.log, allow_hidden=main.allow_hidden, hide_globs=main.hide_globs)

    @override
    def _get_os_path(self, path: str) -> str:
        return data.locate(self._main_root, path) or os_path_of(self._main_root, path)

    @override
    def emit(self, data: Any) -> None:
        """Emits nothing, because viewers receive the events too."""

    @override
    async def create_checkpoint(self, path: str) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        """Creates nothing."""

    @override
    def _keep_previous(self, os_path: str) -> KeepPrevious:
        """
        Returns a callback that copies a file before it is rewritten in place, as another user's file is. If the write is interrupted, the
        copy remains and is never cleaned up.
        """

        def keep(previous: Previous) -> bool:
            if previous.is_in_place:
                folder, name = os.path.split(previous.file)
                with tempfile.NamedTemporaryFile(prefix=f"{name[:50]}.before-save-", dir=folder, delete=False) as copy:
                    try:
                        copy_into(previous.file, copy.file)
                        copy.flush()
                        os.fsync(copy.fileno())
                    except OSError:
                        os.unlink(copy.name)
                        raise
                self._safety_copies.append(copy.name)
            return False

        return keep

    @override
    def run_post_save_hooks(self, model: Model, os_path: str) -> None:
        while self._safety_copies:
            os.unlink(self._safety_copies.pop())

    @override
    async def _discard(self, os_path: str) -> None:
        """Deletes a folder under its own name. On an object store, a rename would first copy all of it."""
        require_removable(os_path)
        remove_tree(os_path)

    @override
    async def delete(self, path: str) -> None:
        self._refuse_mounts(path)
        await self.delete_file(path)

    @override
    async def rename(self, old_path: str, new_path: str) -> None:
        self._refuse_mounts(old_path)
        await self.rename_file(old_path, new_path)

    def _refuse_mounts(self, path: str) -> None:
        parent, name = os.path.split(self._get_os_path(path))
        top = os.path.join(os.path.realpath(parent), name)
        if any(data.is_within(mount, top) for folder in data.folders() for mount in (folder.mount, *folder.submounts)):
            raise HTTPError(403, f'"{name}" is a mount of the host, or contains one')
