"""
Jupyter's contents API with atomic writes. Jupyter's own manager truncates a file and rewrites it in place.

Renames run on the event loop, so that none falls between the stat and the open of a download. Several overrides only save
lookups: without the cache, each component of each path is a round trip to the bricks.
"""

import asyncio
import base64
import errno
import os
import shutil
import stat
from collections.abc import Generator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from typing import IO, Any, override

from jupyter_core.paths import is_file_hidden, is_hidden
from jupyter_server.services.contents.filecheckpoints import AsyncFileCheckpoints
from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
from jupyter_server.utils import ApiPath, to_os_path
from tornado.web import HTTPError
from traitlets import default

from regent_jupyter.container.share import HOME, is_outage

from .atomic import KeepPrevious, replacement_file, replacing, staged_path
from .listing import describe_file, list_folder
from .uploads import FIRST, LAST, OutOfOrderError, Upload

Model = dict[str, Any]

COPY_BYTES = 1 << 20
UNAVAILABLE = "The shared storage is unavailable"


class AtomicCheckpoints(AsyncFileCheckpoints):
    @override
    def _get_os_path(self, path: str) -> str:
        return _os_path(self.root_dir, path)

    @override
    async def _copy(self, src: str, dest: str) -> None:
        """Creates a checkpoint, which is as private as its file and stays replaceable."""
        with self.perm_to_403(dest):
            if not stat.S_ISREG(mode := os.stat(src).st_mode):
                raise HTTPError(400, "Only a file can have a checkpoint")
            with replacement_file(dest, mode=mode | 0o200) as file:
                await asyncio.to_thread(_copy_into, src, file)

    @override
    async def list_checkpoints(self, path: str) -> list[Model]:
        """Every rename and deletion calls this. `checkpoint_path` would first try to create the folder."""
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
        return [await self.checkpoint_model("checkpoint", os_path)] if stat.S_ISREG(_mode_of(os_path)) else []

    @override
    async def restore_checkpoint(self, contents_mgr: Any, checkpoint_id: str, path: str) -> None:
        target = contents_mgr._get_os_path(path)
        with self.perm_to_403(target), replacing(target) as staged:
            await asyncio.to_thread(shutil.copy2, self.checkpoint_path(checkpoint_id, path), staged)


class AtomicContentsManager(AsyncFileContentsManager):
    _upload_lock = asyncio.Lock()

    @default("checkpoints_class")
    def _default_checkpoints_class(self) -> type[AtomicCheckpoints]:
        return AtomicCheckpoints

    @override
    def _get_os_path(self, path: str) -> str:
        return _os_path(self.root_dir, path)

    @override
    async def is_hidden(self, path: str) -> bool:  # pyright: ignore[reportIncompatibleMethodOverride]
        """Jupyter also looks up each parent, for a flag that Linux does not have."""
        os_path = os.path.normpath(self._get_os_path(path))
        relative = os.path.relpath(os_path, self.root_dir)
        return relative != "." and (_has_dot_name(relative) or is_file_hidden(os_path))

    @override
    def _base_model(self, path: str) -> Model:
        if not _has_dot_name(path) and (model := describe_file(self._get_os_path(path), path)):
            return {**model, "mimetype": None}
        return super()._base_model(path)

    @override
    def exists(self, path: str) -> bool:
        return _mode_of(self._get_os_path(path.strip("/")), follow_symlinks=False) != 0

    @override
    async def file_exists(self, path: str) -> bool:  # pyright: ignore[reportIncompatibleMethodOverride]
        return stat.S_ISREG(_mode_of(self._get_os_path(path.strip("/"))))

    @override
    async def dir_exists(self, path: str) -> bool:  # pyright: ignore[reportIncompatibleMethodOverride]
        return stat.S_ISDIR(_mode_of(self._get_os_path(path.strip("/"))))

    @override
    async def rename_file(self, old_path: str, new_path: str) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        source, target = (self._get_os_path(path.strip("/")) for path in (old_path, new_path))
        if source == target:
            return
        if not self.allow_hidden and (is_hidden(source, self.root_dir) or is_hidden(target, self.root_dir)):
            raise HTTPError(400, "Cannot rename a hidden file or folder")
        try:
            if _mode_of(target) and not os.path.samefile(source, target):
                raise HTTPError(409, f"File already exists: {new_path.strip('/')}")
            with self.perm_to_403():
                await self._move(source, target)
        except OSError as error:
            raise HTTPError(404 if error.errno == errno.ENOENT else 500, f"Cannot rename: {error.strerror}") from error

    async def _move(self, source: str, target: str) -> None:
        await asyncio.to_thread(move, source, target)

    def _keep_previous(self, os_path: str) -> KeepPrevious | None:
        """A subclass may keep the content that a save replaces."""
        return None

    @override
    @contextmanager
    def atomic_writing(self, os_path: str, text: bool = True, encoding: str = "utf-8") -> Generator[IO[Any]]:
        with self.perm_to_403(os_path), replacement_file(os_path, encoding if text else None, keep=self._keep_previous(os_path)) as file:
            yield file

    @override
    async def get(  # pyright: ignore[reportIncompatibleMethodOverride]
        self, path: str, content: bool = True, type: str | None = None, format: str | None = None, require_hash: bool = False
    ) -> Model:
        """Every save ends with the plainest form of this call."""
        path = path.strip("/")
        is_plain = not (content or type or require_hash or _has_dot_name(path))
        with suppress(OSError):
            if is_plain and (model := describe_file(self._get_os_path(path), path)):
                self.emit(data={"action": "get", "path": path})
                return model
        try:
            return await super().get(path, content, type, format, require_hash)
        except HTTPError as error:
            # During a remount, the mount point is an empty folder.
            if error.status_code == 404 and not any(map(os.path.lexists, (self.root_dir, HOME))):
                raise HTTPError(500, UNAVAILABLE) from error
            raise

    @override
    async def _dir_model(self, path: str, content: bool = True) -> Model:
        model = await super()._dir_model(path, content=False)
        if not content:
            return model
        with self.perm_to_403(os_path := self._get_os_path(path)):
            models, links = await asyncio.to_thread(list_folder, os_path, path, self.allow_hidden, self.hide_globs)
        for link in links:
            # A link may be broken, or lead to something that is hidden.
            with suppress(HTTPError, OSError):
                models.append(await self.get(link, content=False))
        return {**model, "content": models, "format": "json"}

    @override
    async def delete_file(self, path: str) -> None:
        """Deletes a link itself, and a folder with all its contents. A read-only file or folder is refused."""
        os_path = self._get_os_path(path.strip("/"))
        if os.path.normpath(os_path) == os.path.normpath(self.root_dir):
            raise HTTPError(400, "Cannot delete the root folder")
        if not os.path.lexists(os_path) or (not self.allow_hidden and is_hidden(os_path, self.root_dir)):
            return await super().delete_file(path)
        if not os.path.islink(os_path) and not (self.is_writable(path) and os.access(os.path.dirname(os_path), os.W_OK)):
            raise HTTPError(403, f"Permission denied: {path}")
        with self.perm_to_403(os_path):
            await self._discard(os_path)

    async def _discard(self, os_path: str) -> None:
        await asyncio.to_thread(remove_tree, os_path)

    @override
    async def save(self, model: Model, path: str = "") -> Model:
        if model.get("chunk") is None:
            return await super().save(model, path)
        return await self._save_chunk(model, path.strip("/"))

    async def _save_chunk(self, model: Model, path: str) -> Model:
        chunk = model["chunk"]
        if chunk == FIRST:
            self.run_pre_save_hooks(model=model, path=path)
        content = decode_file(model)
        os_path = self._get_os_path(path)
        try:
            async with self._upload_lock:
                with self.perm_to_403(os_path):
                    upload = Upload(os_path)
                    size = await asyncio.to_thread(upload.add, chunk, content)
                    if chunk != LAST:
                        return _pending_model(path, size)
                    if upload.needs_copy():
                        await asyncio.to_thread(upload.finish, self._keep_previous(os_path))
                    else:
                        upload.finish(self._keep_previous(os_path))
        except OutOfOrderError as error:
            raise HTTPError(409, f"Cannot upload {path}: {error}. Start again with chunk 1.") from error
        except OSError as error:
            raise HTTPError(500, f"Cannot upload {path}: {error.strerror}") from error
        saved = await self.get(path, content=False)
        self.run_post_save_hooks(model=saved, os_path=os_path)
        self.emit(data={"action": "save", "path": path})
        return saved

    @override
    async def _copy_dir(self, from_path: str, to_path_original: str, to_name: str, to_path: str) -> Model:
        source = self._get_os_path(from_path.strip("/"))
        target = self._get_os_path(to_path.strip("/"))
        try:
            os.makedirs(os.path.dirname(target), exist_ok=True)
            with staged_path(target) as staged:
                await asyncio.to_thread(shutil.copytree, source, staged)
                # Moving a folder to another parent needs write permission on it.
                os.chmod(staged, os.stat(staged).st_mode | 0o200)
                os.rename(staged, target)
            shutil.copymode(source, target)
        except OSError as error:
            raise HTTPError(400, f"Cannot copy {from_path} to {to_path}: {error.strerror or error}") from error
        return await self.get(to_path, content=False)


def _os_path(root: str, path: str) -> str:
    """Jupyter's own method makes a lookup, only to see whether the path can be encoded."""
    os_path = to_os_path(ApiPath(path), root)
    with suppress(UnicodeError):
        if b"\0" not in os.fsencode(os_path) and os.path.commonpath([root, os_path]) == os.path.normpath(root):
            return os_path
    raise HTTPError(404, f"{path!r} is not a path in the root folder")


def _has_dot_name(path: str) -> bool:
    return "/." in f"/{path}"


def _copy_into(source: str, file: IO[bytes]) -> None:
    """As shutil.copy2(), which starts with five lookups."""
    with open(source, "rb") as original:
        shutil.copyfileobj(original, file, COPY_BYTES)
    file.flush()
    shutil.copystat(source, file.name)


def _mode_of(os_path: str, follow_symlinks: bool = True) -> int:
    """0 if there is no such file. Jupyter would take a failure of the share for that too, and overwrite the file."""
    try:
        return os.stat(os_path, follow_symlinks=follow_symlinks).st_mode
    except (OSError, ValueError) as error:
        if is_outage(error):
            raise HTTPError(500, UNAVAILABLE) from error
        return 0


def move(source: str, target: str) -> None:
    """shutil.move() alone would copy and delete after any error."""
    try:
        os.rename(source, target)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
        shutil.move(source, target)


def remove_tree(top: str) -> None:
    if os.path.islink(top) or not os.path.isdir(top):
        return os.unlink(top)
    try:
        shutil.rmtree(top)
    except PermissionError:
        # Archives and package caches contain read-only folders.
        with suppress(PermissionError):
            os.chmod(top, os.stat(top).st_mode | 0o700)
        for parent, folders, _ in os.walk(top):
            for folder in (os.path.join(parent, name) for name in folders):
                if not os.path.islink(folder):
                    os.chmod(folder, 0o700)
        shutil.rmtree(top)


def decode_file(model: Model) -> bytes:
    content = model.get("content")
    if model.get("type") != "file" or model.get("format") not in ("text", "base64") or not isinstance(content, str):
        raise HTTPError(400, 'A chunk needs the type "file", the format "text" or "base64", and content')
    try:
        return content.encode() if model["format"] == "text" else base64.b64decode(content)
    except ValueError as error:
        raise HTTPError(400, f"Cannot decode the chunk: {error}") from error


def _pending_model(path: str, size: int) -> Model:
    """Describes an unfinished upload, whose file may not exist yet."""
    now = datetime.now(UTC)
    return {
        **dict.fromkeys(("content", "format", "mimetype", "hash", "hash_algorithm")),
        "name": os.path.basename(path),
        "path": path,
        "type": "file",
        "size": size,
        "writable": True,
        "created": now,
        "last_modified": now,
    }
