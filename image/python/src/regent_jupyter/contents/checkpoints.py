"""Jupyter's own checkpoints in .ipynb_checkpoints, written atomically."""

import asyncio
import os
import stat
from collections.abc import Generator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from typing import Any, override

from jupyter_server.services.contents.filecheckpoints import AsyncFileCheckpoints
from tornado.web import HTTPError

from . import stream
from .access import access_of
from .atomic import replacement_file
from .listing import Model
from .paths import mode_of, os_path_of


class AtomicCheckpoints(AsyncFileCheckpoints):
    @override
    def _get_os_path(self, path: str) -> str:
        return os_path_of(self.root_dir, path)

    @override
    async def _copy(self, src: str, dest: str) -> None:
        """Creates a checkpoint, which is as private as its file and stays replaceable."""
        with self.perm_to_403(dest):
            if not stat.S_ISREG(os.stat(src).st_mode):
                raise HTTPError(400, "Only a file can have a checkpoint")
            access = access_of(src)
            with replacement_file(dest, access=access._replace(mode=access.mode | 0o600, uid=os.geteuid())) as file:
                stream.set_times(file.fileno(), await asyncio.to_thread(stream.copy_into, src, file))

    @override
    async def list_checkpoints(self, path: str) -> list[Model]:
        """Lists a file's checkpoint. Every rename and deletion calls this, so it avoids `checkpoint_path`, which creates the folder."""
        folder, name = os.path.split(self._get_os_path(path))
        stem, extension = os.path.splitext(name)
        os_path = os.path.join(folder, self.checkpoint_dir, f"{stem}-checkpoint{extension}")
        with suppress(OSError):
            status = os.stat(os_path)
            # The checkpoints of a read-only folder are elsewhere.
            if stat.S_ISREG(status.st_mode) and os.access(folder, os.W_OK):
                return [{"id": "checkpoint", "last_modified": datetime.fromtimestamp(status.st_mtime, UTC)}]
        if not os.access(folder, os.W_OK):
            os_path = self.checkpoint_path("checkpoint", path.strip("/"))
        return [await self.checkpoint_model("checkpoint", os_path)] if stat.S_ISREG(mode_of(os_path)) else []

    @override
    async def restore_checkpoint(self, contents_mgr: Any, checkpoint_id: str, path: str) -> None:
        target = contents_mgr._get_os_path(path)
        with self.perm_to_403(target), replacement_file(target) as file:
            stream.set_times(file.fileno(), await asyncio.to_thread(stream.copy_into, self.checkpoint_path(checkpoint_id, path), file))

    @override
    async def rename_all_checkpoints(self, old_path: str, new_path: str) -> None:
        with self._after_change(old_path):
            await super().rename_all_checkpoints(old_path, new_path)

    @override
    async def delete_all_checkpoints(self, path: str) -> None:
        with self._after_change(path):
            await super().delete_all_checkpoints(path)

    @contextmanager
    def _after_change(self, path: str) -> Generator[None]:
        """Logs and suppresses a checkpoint error, because the file itself has been renamed or deleted already."""
        try:
            yield
        except (OSError, HTTPError) as error:
            self.log.warning("The checkpoint of %r stays in place: %s", path, error)
