"""
GET reports, reports/JOB and reports/JOB/RUN. They read the ledger on the share, so they need neither the daemon nor a kernel.

A report is a top-level page, because a frame prints and scrolls badly. Its sandbox gives it an origin of its own, so its links reach
Jupyter without the login cookie, as links from other sites do. They therefore all lead here, with `?open` or `?file=`.
"""

import asyncio
import hashlib
import mimetypes
import os
import posixpath
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any, override
from urllib.parse import quote, urlencode

from jinja2 import Environment, FileSystemLoader
from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.iostream import StreamClosedError
from tornado.web import Finish, authenticated

from regent_jupyter.jobs import files
from regent_jupyter.jobs.files import Json

from . import TEMPLATES, history, links

SANDBOX = "sandbox allow-scripts allow-modals allow-downloads allow-popups allow-popups-to-escape-sandbox; frame-ancestors 'self'"
NO_SCRIPTS = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'self'"
# Marks the second request for a link, which has the cookie if the reader is logged in.
REPEATED = "repeated"
CHUNK_BYTES = 1 << 20

_pages = Environment(loader=FileSystemLoader(TEMPLATES), autoescape=True, auto_reload=False)
# While the share hangs, readers must not use up the threads that the rest of Jupyter needs.
_threads = ThreadPoolExecutor(4)


def _on_share[T](work: Callable[..., T], *arguments: Any) -> Awaitable[T]:
    return asyncio.get_running_loop().run_in_executor(_threads, work, *arguments)


@lru_cache(1)
def _read_jobs(_version: tuple[int, int]) -> list[Json]:
    return files.read_ledger()["jobs"]


class ReportsHandler(JupyterHandler):
    auth_resource = "contents"
    has_account_link: bool = False

    @override
    async def prepare(self, **options: Any) -> None:
        await super().prepare(**options)
        self.set_header("Content-Security-Policy", NO_SCRIPTS)
        self.set_header("Cache-Control", "private, no-cache")
        if not self.request.headers.get("Accept", "").startswith("text/html"):
            return
        query = self.request.query_arguments
        kept = {name: values for name, values in query.items() if name not in ("token", REPEATED)}
        if self.current_user is None and REPEATED not in query:
            # A SameSite=Strict cookie is withheld from a link of another site, and from its redirects, but not from a refresh.
            self.set_header("Refresh", f"0;url=?{urlencode(kept | {REPEATED: ''}, doseq=True)}")
            # This page stays in its tab if the browser downloads the file.
            if "file" in query:
                self.write(self._render_page("page.html.j2", heading="Download", message="You can close this tab once you have the file."))
            raise Finish
        if self.current_user is not None and kept != query:
            # A report's scripts can read its address.
            self.redirect(f"{self.request.path}?{urlencode(kept, doseq=True)}".removesuffix("?"))
            raise Finish

    def may_read(self, path: str) -> bool:
        """Returns whether the user may read this path below the root folder. It may block."""
        return True

    def _render_page(self, template: str, **values: Any) -> bytes:
        return _pages.get_template(template).render(base=self.base_url, history=history, **values).encode(errors="replace")

    def _refusal(self, status: int, message: str, **values: str) -> Finish:
        self.set_status(status)
        return Finish(self._render_page("page.html.j2", message=message, **values))

    def _find_report(self, runs: list[Json]) -> tuple[Json | None, Path | None]:
        """Returns the first of these runs that has a report, with its file. Without one, it returns the first run."""
        for run in runs:
            if run["result"] and self.may_read(run["result"]):
                path = files.report_of(Path(self.contents_manager.root_dir, run["result"]))
                if files.is_report(path):
                    return run, path
        return next(iter(runs), None), None

    @override
    @authenticated
    @authorized
    async def get(self, name: str | None, number: str | None) -> None:
        try:
            jobs = await _on_share(lambda: _read_jobs(files.ledger_version()))
            if name is None:
                is_framed = "framed" in self.request.query_arguments
                self.finish(self._render_page("list.html.j2", jobs=jobs, is_framed=is_framed, has_account_link=self.has_account_link))
            elif job := next((job for job in jobs if job["name"] == name), None):
                await self._show(job, number)
            else:
                raise self._refusal(404, f'There is no job "{name}". It may have been renamed or removed.')
        except (OSError, ValueError, LookupError) as error:
            self.log.warning("Cannot read the reports: %r", error)
            raise self._refusal(503, "The reports cannot be read at the moment. Try again in a minute.") from error

    def _has_namesake(self, job: Json, run: Json) -> bool:
        """Returns whether an earlier job of this name has left a result with this run's number."""
        root = Path(self.contents_manager.root_dir)
        results = (root / "job-results" / job["name"]).glob(f"*Z-{run['number']}.ipynb")
        return any(str(each.relative_to(root)) != run["result"] for each in results)

    async def _show(self, job: Json, link_name: str | None) -> None:
        number = link_name and link_name.partition("-")[0]
        if link_name not in (number, history.link_name({"number": number}, job)):
            raise self._refusal(404, f'This link belongs to an earlier job "{job["name"]}", which has been renamed or removed.')
        runs = history.successes(job) if number is None else [run for run in job["runs"] if str(run["number"]) == number]
        if runs and link_name == str(runs[0]["number"]) and await _on_share(self._has_namesake, job, runs[0]):
            message = f'Both the job "{job["name"]}" and an earlier job of that name had a run {number}, so this link is ambiguous.'
            raise self._refusal(404, message)
        if number is not None and not runs:
            raise self._refusal(404, f'The job "{job["name"]}" has no run {number}. It keeps only its recent runs.')
        if "open" in self.request.query_arguments and runs and runs[0]["result"]:
            return self.redirect(f"{self.base_url}lab/tree/{quote(runs[0]['result'])}")
        run, path = await _on_share(self._find_report, runs)
        if link := self.get_query_argument("file", "", strip=False):
            return await self._send_linked(job, run, link)
        header = self._render_page("report.html.j2", job=job, run=run, has_report=path is not None, is_pinned=number is not None)
        if path is None:
            self.finish(header)
        else:
            await self._send(header, path, len(files.REPORT_START))

    async def _send_linked(self, job: Json, run: Json | None, link: str) -> None:
        path = links.FILES_ROUTE.sub("", link) if link.startswith("/") else f"{job['notebook']}/../{link}"
        current_url = f"{self.base_url}files{quote(posixpath.normpath(f'/{path}'))}"
        # A stored run may have no kept files.
        if run is None or not await _on_share(files.kept_folder(run["key"]).exists):
            return self.redirect(current_url)
        kept = links.kept_path(run["key"], link)
        if not await _on_share(lambda: run["result"] and self.may_read(run["result"]) and links.is_copy(kept)):
            message = f'Run {run["number"]} has no copy of "{link}", which may have changed since. The log of the run has the reason.'
            raise self._refusal(404, message, heading="File not kept", current_url=current_url)
        kind, compression = mimetypes.guess_file_type(link)
        kind = kind if kind and not compression else "application/octet-stream"
        self.set_header("Content-Type", f"{kind}; charset=utf-8" if kind.startswith("text/") else kind)
        self.set_header("Content-Disposition", f"inline; filename*=utf-8''{quote(posixpath.basename(link))}")
        await self._send(b"", kept, 0)

    async def _send(self, header: bytes, path: Path, start: int) -> None:
        descriptor = await _on_share(os.open, path, os.O_RDONLY | os.O_NOFOLLOW)
        try:
            status = await _on_share(os.fstat, descriptor)
            self.set_header("Content-Security-Policy", SANDBOX)
            self.set_header("Etag", f'"{hashlib.sha256(header).hexdigest()[:32]}-{status.st_mtime_ns}"')
            if self.check_etag_header():
                return self.set_status(304)
            self.set_header("Content-Length", len(header) + status.st_size - start)
            self.write(header)
            with suppress(StreamClosedError):
                for offset in range(start, status.st_size, CHUNK_BYTES):
                    await self.flush()
                    self.write(await _on_share(os.pread, descriptor, CHUNK_BYTES, offset))
        finally:
            _threads.submit(os.close, descriptor)


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*$", [(url_path_join(app.base_url, r"reports(?:/([^/]+))?(?:/([^/]+))?/?"), ReportsHandler)])
