"""Downloads from a data folder. Jupyter's own handler reads on the event loop, and only inside its root."""

import mimetypes
import os
import re
import stat
from contextlib import suppress
from functools import partial
from typing import Any, override

from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import AuthenticatedFileHandler
from jupyter_server.serverapp import ServerApp
from tornado.httputil import HTTPServerRequest
from tornado.iostream import StreamClosedError
from tornado.routing import PathMatches
from tornado.web import HTTPError, authenticated

from regent_jupyter.container import data

from .threads import run_in_folder

PIECE_BYTES = 4 << 20


class _DataPaths(PathMatches):
    def __init__(self, app: ServerApp) -> None:
        super().__init__(f"{re.escape(app.base_url)}files/(.*)")
        self._root = app.root_dir

    @override
    def match(self, request: HTTPServerRequest) -> dict[str, Any] | None:
        found = super().match(request)
        return found if found and data.locate(self._root, os.fsdecode(found["path_args"][0])) else None


def _status(os_path: str, allow_hidden: bool) -> os.stat_result:
    real = os.path.realpath(os_path, strict=True)
    is_hidden = "/." in os_path.removeprefix(data.ROOT) and not allow_hidden
    if is_hidden or not data.is_within(real, data.ROOT) or not stat.S_ISREG((status := os.stat(real)).st_mode):
        raise HTTPError(404)
    return status


def _read(os_path: str, status: os.stat_result, offset: int, end: int) -> bytes:
    """Reads one piece. No file stays open between two pieces, because closing it could block too."""
    with open(os_path, "rb") as file:
        if os.fstat(file.fileno()).st_ino != status.st_ino:
            raise HTTPError(409, "The file was replaced during the download")
        file.seek(offset)
        return file.read(min(PIECE_BYTES, end - offset))


def _requested_bytes(header: str, size: int) -> range | None:
    """Returns the bytes of the file that a Range header selects, or None if the header does not name a single range."""
    if not (found := re.fullmatch(r"bytes=(\d{0,20})-(\d{0,20})", header)) or not any(found.groups()):
        return None
    first, last = found.groups()
    if not first:
        return range(max(size - int(last), 0), size)
    return range(int(first), min(int(last) + 1, size) if last else size)


class DownloadHandler(AuthenticatedFileHandler):
    @override
    @authenticated
    @authorized
    async def get(self, path: str, include_body: bool = True, **_: Any) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        self.check_xsrf_cookie()
        os_path = data.locate(self.root, path) or ""
        status = await run_in_folder(os_path, partial(_status, os_path, self.contents_manager.allow_hidden))
        kind, compression = mimetypes.guess_file_type(path)
        self.set_header("Content-Type", kind if kind and not compression else "application/octet-stream")
        part = self._select_part(status)
        self.set_header("Content-Length", len(part))
        self.set_header("Cache-Control", "no-cache")
        if path.endswith(".ipynb") or self.get_argument("download", None):
            self.set_attachment_header(os.path.basename(path))
        with suppress(StreamClosedError):
            for offset in part[::PIECE_BYTES] if include_body else ():
                self.write(await run_in_folder(os_path, partial(_read, os_path, status, offset, part.stop)))
                await self.flush()

    def _select_part(self, status: os.stat_result) -> range:
        """Returns the bytes to send, and sets the status and headers for them. The tag keeps a client from joining two versions."""
        size, headers = status.st_size, self.request.headers
        tag = f'"{status.st_mtime_ns:x}-{size:x}"'
        self.set_header("Etag", tag)
        self.set_header("Accept-Ranges", "bytes")
        if (expected := headers.get("If-Match", "*")) != "*" and tag not in expected:
            raise HTTPError(412, "The file has changed")
        part = _requested_bytes(headers.get("Range", ""), size)
        if part is None or headers.get("If-Range", tag) != tag:
            return range(size)
        if not part:
            self.set_status(416)
            self.set_header("Content-Range", f"bytes */{size}")
        elif len(part) < size:
            self.set_status(206)
            self.set_header("Content-Range", f"bytes {part.start}-{part[-1]}/{size}")
        return part


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*", [(_DataPaths(app), DownloadHandler, {"path": app.root_dir})])
