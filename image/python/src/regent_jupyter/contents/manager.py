"""
Jupyter's contents API with atomic writes. Jupyter's own manager truncates a file and rewrites it in place.

A save renames on the event loop, so that this cannot fall between the stat and the open of a download. Several overrides only save
lookups: on the share, each component of each path is a request to its client.
"""

import asyncio
import base64
import errno
import os
import shutil
import stat
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from datetime import UTC, datetime
from typing import IO, Any, override

from jupyter_core.paths import is_file_hidden, is_hidden
from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
from jupyter_server.services.contents.manager import copy_pat
from tornado.web import HTTPError
from traitlets import default

from regent_jupyter.container.share import HOME, is_outage, require_space

from . import stream
from .access import Access, access_for_copy
from .atomic import KeepPrevious, refuse_existing, replacement_file
from .checkpoints import AtomicCheckpoints
from .listing import describe_file, list_folder
from .paths import UNAVAILABLE, mode_of, os_path_of, size_of
from .reading import hash_of_file, require_memory_to_read
from .staging import delete_permanently, is_beside_target, remove_moved_chunks, staged_path
from .tree_copy import move
from .trees import creating_parents, rename_new, require_writable
from .uploads import FIRST, LAST, OutOfOrderError, Upload

Model = dict[str, Any]

# During a copy, the access of the files that it creates. Jupytext may write a second one.
_copied_access: ContextVar[Access | None] = ContextVar("copied_access", default=None)


class AtomicContentsManager(AsyncFileContentsManager):
    _upload_lock = asyncio.Lock()

    @default("checkpoints_class")
    def _default_checkpoints_class(self) -> type[AtomicCheckpoints]:
        return AtomicCheckpoints

    @override
    def _get_os_path(self, path: str) -> str:
        return os_path_of(self.root_dir, path)

    @override
    @contextmanager
    def perm_to_403(self, os_path: str = "") -> Generator[None]:
        """Converts errors to HTTP 403 for a denied permission or read-only disk, and to 409 for a conflict with another program."""
        try:
            with super().perm_to_403(os_path):
                try:
                    yield
                except PermissionError as error:
                    if is_outage(error):
                        raise HTTPError(500, UNAVAILABLE) from error
                    raise
        except OSError as error:
            if error.errno not in (errno.EROFS, errno.EEXIST, errno.EBUSY):
                raise
            name = os.path.basename(os_path or error.filename or "")
            raise HTTPError(403 if error.errno == errno.EROFS else 409, f"{error.strerror}: {name}") from error

    @override
    async def is_hidden(self, path: str) -> bool:  # pyright: ignore[reportIncompatibleMethodOverride]
        """Whether the path is hidden. Unlike Jupyter, it does not check each parent for a flag that Linux does not have."""
        os_path = os.path.normpath(self._get_os_path(path))
        relative = os.path.relpath(os_path, self.root_dir)
        with self.perm_to_403(os_path):
            return relative != "." and (_has_dot_name(relative) or is_file_hidden(os_path))

    @override
    def _base_model(self, path: str) -> Model:
        if not _has_dot_name(path) and (model := describe_file(self._get_os_path(path), path)):
            return {**model, "mimetype": None}
        return super()._base_model(path)

    @override
    def exists(self, path: str) -> bool:
        return mode_of(self._get_os_path(path.strip("/")), follow_symlinks=False) != 0

    @override
    async def file_exists(self, path: str) -> bool:  # pyright: ignore[reportIncompatibleMethodOverride]
        return stat.S_ISREG(mode_of(self._get_os_path(path.strip("/"))))

    @override
    async def dir_exists(self, path: str) -> bool:  # pyright: ignore[reportIncompatibleMethodOverride]
        return stat.S_ISDIR(mode_of(self._get_os_path(path.strip("/"))))

    @override
    async def rename_file(self, old_path: str, new_path: str) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        source, target = (self._get_os_path(path.strip("/")) for path in (old_path, new_path))
        if source == target:
            return
        try:
            with self.perm_to_403():
                if not self.allow_hidden and (is_hidden(source, self.root_dir) or is_hidden(target, self.root_dir)):
                    raise HTTPError(400, "Cannot rename a hidden file or folder")
                # Jupyter lets a link replace the file that it leads to.
                if self.exists(new_path):
                    raise HTTPError(409, f"File already exists: {new_path.strip('/')}")
                await self._move(source, target)
                await asyncio.to_thread(remove_moved_chunks, source, target)
        except OSError as error:
            raise HTTPError(404 if error.errno == errno.ENOENT else 500, f"Cannot rename: {error.strerror}") from error

    async def _move(self, source: str, target: str) -> None:
        await asyncio.to_thread(move, source, target)

    def _keep_previous(self, os_path: str) -> KeepPrevious | None:
        """Returns the callback that keeps the content which a save replaces. Only subclasses have one."""
        return None

    @override
    @contextmanager
    def atomic_writing(self, os_path: str, text: bool = True, encoding: str = "utf-8") -> Generator[IO[Any]]:
        with (
            self.perm_to_403(os_path),
            replacement_file(os_path, encoding if text else None, _access_if_new(os_path), self._keep_previous(os_path)) as file,
        ):
            yield file

    @override
    async def get(  # pyright: ignore[reportIncompatibleMethodOverride]
        self, path: str, content: bool = True, type: str | None = None, format: str | None = None, require_hash: bool = False
    ) -> Model:
        """Returns the model of a file or folder. A request without content, with which every save ends, takes a fast path."""
        path = path.strip("/")
        is_plain = not (content or type or require_hash or _has_dot_name(path))
        with suppress(OSError):
            if is_plain and (model := describe_file(self._get_os_path(path), path)):
                self.emit(data={"action": "get", "path": path})
                return model
        try:
            with self.perm_to_403(os_path := self._get_os_path(path)):
                # For a hash alone, Jupyter would read the whole file into memory.
                streams_hash = require_hash and not content and await self.file_exists(path)
                model = await super().get(path, content, type, format, require_hash and not streams_hash)
                if streams_hash:
                    algorithm = str(self.hash_algorithm)
                    model.update(hash=await asyncio.to_thread(hash_of_file, os_path, algorithm), hash_algorithm=algorithm)
                return model
        except HTTPError as error:
            # During a remount, the mount point is an empty folder.
            if error.status_code == 404 and not any(map(os.path.lexists, (self.root_dir, HOME))):
                raise HTTPError(500, UNAVAILABLE) from error
            raise

    @override
    @contextmanager
    def open(self, os_path: str, mode: str = "r", *args: Any, **options: Any) -> Generator[IO[Any]]:
        """Refuses a file that is too large for the memory, because Jupyter reads all of it."""
        with super().open(os_path, mode, *args, **options) as file:
            if mode == "rb":
                require_memory_to_read(file.fileno(), os.path.basename(os_path))
            yield file

    @override
    async def _save_file(self, os_path: str, content: str, format: str) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        await self._write(os_path, decode_file({"type": "file", "format": format, "content": content}))

    async def _write(self, os_path: str, content: bytes) -> None:
        with ExitStack() as replacement:
            file = replacement.enter_context(self.atomic_writing(os_path, text=False))
            await asyncio.to_thread(file.write, content)
            # The old content may have to be copied to the share.
            if is_beside_target(file.name) and size_of(os_path) > stream.SMALL_BYTES:
                await asyncio.to_thread(replacement.close)

    @override
    async def _save_directory(self, os_path: str, model: Model, path: str = "") -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        with self.perm_to_403(os_path):
            await super()._save_directory(os_path, model, path)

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
        with self.perm_to_403():
            if not self.allow_hidden and is_hidden(os_path, self.root_dir):
                raise HTTPError(400, "Cannot delete a hidden file or folder")
            if not self.exists(path):
                raise HTTPError(404, f"File or directory does not exist: {path}")
            if not (os.path.islink(os_path) or self.is_writable(path)):
                raise HTTPError(403, f"Permission denied: {path}")
            require_writable(os.path.dirname(os_path))
            await self._discard(os_path)

    async def _discard(self, os_path: str) -> None:
        await asyncio.to_thread(delete_permanently, os_path)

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
                    if size > stream.SYNC_BYTES or upload.may_copy():
                        await asyncio.to_thread(upload.finish, self._keep_previous(os_path))
                    else:
                        upload.finish(self._keep_previous(os_path))
        except OutOfOrderError as error:
            raise HTTPError(409, f"Cannot upload {path}: {error}. Start again with chunk 1.") from error
        except OSError as error:
            raise HTTPError(500, f"Cannot upload {path}: {error.strerror}") from error
        return await self._announce_save(path)

    async def _announce_save(self, path: str, message: str | None = None) -> Model:
        """Runs the post-save hooks, emits the event, and returns the file's model."""
        saved = await self.get(path, content=False) | ({"message": message} if message else {})
        self.run_post_save_hooks(model=saved, os_path=self._get_os_path(path))
        self.emit(data={"action": "save", "path": path})
        return saved

    @override
    async def copy(self, from_path: str, to_path: str | None = None) -> Model:
        """Unlike in Jupyter, the copy of a restricted file is restricted too."""
        access = None
        if stat.S_ISREG(mode_of(source := self._get_os_path(from_path.strip("/")))):
            with self.perm_to_403(source):
                access = access_for_copy(source)
        token = _copied_access.set(access)
        try:
            return await self._copy_content(from_path, to_path)
        finally:
            _copied_access.reset(token)

    async def _copy_content(self, from_path: str, to_path: str | None) -> Model:
        """Streams a large file. Any other is opened and saved, as in Jupyter, so that pre-save hooks and Jupytext take part."""
        path = from_path.strip("/")
        if (size := size_of(source := self._get_os_path(path))) <= stream.SMALL_BYTES:
            return await super().copy(from_path, to_path)
        # This refuses a hidden file.
        await self.get(path, content=False)
        target = os.path.dirname(path) if to_path is None else to_path.strip("/")
        if is_new := await self.dir_exists(target):
            target = os.path.join(target, await self.increment_filename(copy_pat.sub(".", os.path.basename(path)), target, insert="-Copy"))
        try:
            with self.perm_to_403():
                await self._copy_file(source, self._get_os_path(target), size, is_new)
        except OSError as error:
            raise HTTPError(
                404 if error.errno in (errno.ENOENT, errno.ENOTDIR) else 500, f"Cannot copy {path}: {error.strerror}"
            ) from error
        saved = await self._announce_save(target)
        self.emit(data={"action": "copy", "path": target, "source_path": from_path})
        return saved

    async def _copy_file(self, source: str, target: str, size: int, is_new: bool) -> None:
        def copy() -> None:
            keep = refuse_existing if is_new else self._keep_previous(target)
            with replacement_file(target, access=_access_if_new(target), keep=keep) as file:
                stream.copy_into(source, file)

        await asyncio.to_thread(copy)

    @override
    async def _copy_dir(self, from_path: str, to_path_original: str, to_name: str, to_path: str) -> Model:
        source = self._get_os_path(from_path.strip("/"))
        target = self._get_os_path(to_path.strip("/"))
        try:
            with creating_parents(target), staged_path(target) as staged:
                require_space(target)
                await asyncio.to_thread(shutil.copytree, source, staged, ignore=shutil.ignore_patterns(os.path.basename(staged)))
                # Moving a folder to another parent needs write permission on it.
                os.chmod(staged, (mode := os.stat(staged).st_mode) | 0o200)
                rename_new(staged, target)
            os.chmod(target, mode)
        except OSError as error:
            raise HTTPError(400, f"Cannot copy {from_path} to {to_path}: {error.strerror or error}") from error
        return await self.get(to_path, content=False)


def _access_if_new(os_path: str) -> Access | None:
    access = _copied_access.get()
    return None if access is None or mode_of(os_path) else access


def _has_dot_name(path: str) -> bool:
    return "/." in f"/{path}"


def decode_file(model: Model) -> bytes:
    content = model.get("content")
    if model.get("type") != "file" or model.get("format") not in ("text", "base64") or not isinstance(content, str):
        raise HTTPError(400, 'A file or chunk needs the type "file", the format "text" or "base64", and content')
    try:
        return content.encode() if model["format"] == "text" else base64.b64decode(content)
    except ValueError as error:
        raise HTTPError(400, f"Cannot decode the content: {error}") from error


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
