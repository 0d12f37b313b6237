"""
The routes under api/regent for the JupyterLab plugin and `regent versions`. Each takes `path` in its query.

    GET     versions                       its versions and what was deleted below it, newest first
    DELETE  versions[?id]                  purges its history, also under symbolic links to it, or one version
    GET     versions/diff?id[&against]     compares a version with another, or with the file; with `view=sections`, `sections` has
                                           the differences side by side, if possible, instead of `diff`
    POST    versions/restore?id[&to]       restores a version, by default in place; `replacedCopy` names a copy of the replaced
                                           file, if the history could not hold it; with `replace=0`, a name in use gives 409
    POST    versions/restorable            takes `paths` in its body instead, and answers whether their deletion could be undone, and
                                           which `jobs` would lose their notebooks
"""

import asyncio
import os
import stat
from typing import Any, cast, override

from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import APIHandler
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.web import HTTPError, authenticated

from regent_jupyter.container import data
from regent_jupyter.container.settings import versions_bytes
from regent_jupyter.jobs.files import jobs_that_run

from . import legacy
from .checkpoints import modified_at
from .compare import MAX_INPUT_BYTES, TOO_LARGE, compare, sections
from .errors import http_errors
from .manager import VersionedContentsManager
from .version import Version


class _Handler(APIHandler):
    auth_resource = "contents"

    @property
    def manager(self) -> VersionedContentsManager:
        return cast(VersionedContentsManager, self.contents_manager)

    @override
    def write_error(self, status_code: int, **details: Any) -> None:
        """Sends the error's message as JSON. Jupyter's own method doubles each percent sign in a file name."""
        _, error, _ = details.get("exc_info", (None, None, None))
        if isinstance(error, HTTPError) and (message := error.get_message()):
            self.finish({"message": message})
        else:
            super().write_error(status_code, **details)

    def optional(self, name: str) -> str | None:
        """Returns a query argument, or None. Tornado's own methods replace control characters, which a file name may contain."""
        values = self.request.query_arguments.get(name)
        return os.fsdecode(values[-1]) if values else None

    def required(self, name: str) -> str:
        if (value := self.optional(name)) is None:
            raise HTTPError(400, f'The query needs "{name}"')
        return value

    def file_path(self) -> str:
        return self.manager.history_path(self.required("path"))


class VersionsHandler(_Handler):
    @override
    @authenticated
    @authorized
    async def get(self) -> None:
        path = self.file_path()
        versions = await self.manager.list_versions(path)
        with http_errors("list deleted files"):
            same = await self.manager.in_history_thread(self.manager.history.same_as_file, path, versions)
            versions += await self.manager.in_history_thread(self.manager.history.deletions, path)
        models = [_model(each, each.id in same) for each in sorted(versions, key=lambda each: (-each.id, each.path))]
        self.finish({"path": path, "enabled": versions_bytes() > 0, "versions": models})

    @override
    @authenticated
    @authorized
    async def delete(self) -> None:
        path, version_id = self.file_path(), self.optional("id")
        with http_errors(f'purge "{path}"'):
            is_known = await self.manager.in_history_thread(self.manager.history.is_known, path)
            others = await self.manager.in_history_thread(self.manager.history.other_names, path) if version_id is None else []
        await (self.manager.purge_history(path) if version_id is None else self.manager.purge_version(path, version_id))
        for other in others:
            await self.manager.purge_history(other)
        # A mistyped name must not look purged. This comes last, because a subclass of the manager may hold data of its own.
        if not (is_known or others):
            raise HTTPError(404, f'"{path}" does not exist and has no versions')
        self.finish({"path": path})


class DiffHandler(_Handler):
    @override
    @authenticated
    @authorized
    async def get(self) -> None:
        path = self.file_path()
        with http_errors(f'compare "{path}"'):
            old, new = [await self._content(path, each) for each in (self.required("id"), self.optional("against"))]
            if old is None or new is None:
                result = {"diff": TOO_LARGE}
            elif self.optional("view") == "sections" and (found := await self.manager.in_history_thread(sections, path, old, new)):
                result = {"diff": "", "sections": found}
            else:
                result = {"diff": await self.manager.in_history_thread(compare, path, old, new)}
        self.finish({"path": path, **result})

    async def _content(self, path: str, version_id: str | None) -> bytes | None:
        """Returns the content of a version, or of the current file if there is no id. Returns None if it is too large to compare."""
        if version_id is None:
            return await self.manager.in_history_thread(_current_content, os.path.join(self.manager.root_dir, path))
        version = await self.manager.find_version(path, version_id)
        if version.type != "file":
            raise HTTPError(400, f'Only files can be compared, and "{path}" was not one')
        return None if version.size > MAX_INPUT_BYTES else await self.manager.in_history_thread(self.manager.history.read, version)


class RestoreHandler(_Handler):
    @override
    @authenticated
    @authorized
    async def post(self) -> None:
        path, other = self.file_path(), self.optional("to")
        target = path if other is None else self.manager.history_path(other)
        if self.optional("replace") == "0" and await self.manager.file_exists(target):
            raise HTTPError(409, f'"{target}" already exists. Restore under another name.')
        copy = await self.manager.restore_with_pair(path, self.required("id"), target)
        self.finish({"path": target, "replacedCopy": copy})


class RestorableHandler(_Handler):
    @override
    @authenticated
    @authorized
    async def post(self) -> None:
        paths = body.get("paths") if isinstance(body := self.get_json_body(), dict) else None
        if not (isinstance(paths, list) and all(isinstance(path, str) for path in paths)):
            raise HTTPError(400, 'The body needs "paths", a list of strings')
        if any(data.locate(self.manager.root_dir, path, follows_last=False) for path in paths):
            self.finish({"isRestorable": False, "jobs": []})
            return
        with http_errors("measure the selection"):
            paths = [self.manager.history_path(path) for path in paths]
            is_restorable = await self.manager.in_history_thread(self.manager.history.deleted.can_keep, paths)
        self.finish({"isRestorable": is_restorable, "jobs": await asyncio.to_thread(jobs_that_run, paths)})


def _current_content(file: str) -> bytes | None:
    try:
        status = os.stat(file)
    except (FileNotFoundError, NotADirectoryError):
        return b""
    if not stat.S_ISREG(status.st_mode):
        return b""
    with open(file, "rb") as source:
        return None if status.st_size > MAX_INPUT_BYTES else source.read(MAX_INPUT_BYTES)


def _model(version: Version, is_same_as_file: bool) -> dict[str, Any]:
    is_modified = version.kind == "save" or version.id == legacy.ID or version.is_deleted_outside
    return {
        "id": str(version.id),
        "path": version.path,
        "kind": version.kind,
        "type": version.type,
        "atMs": round(modified_at(version).timestamp() * 1000) if is_modified else version.at_ms,
        "bytes": version.size,
        "omittedFiles": version.omitted,
        "isSameAsFile": is_same_as_file,
        "isDeletedOutside": version.is_deleted_outside,
        **({"author": version.author} if version.author else {}),
    }


def install(app: ServerApp) -> None:
    routes = {"versions": VersionsHandler, "versions/diff": DiffHandler, "versions/restore": RestoreHandler}
    routes["versions/restorable"] = RestorableHandler
    app.web_app.add_handlers(".*", [(url_path_join(app.base_url, "api/regent", route), handler) for route, handler in routes.items()])
