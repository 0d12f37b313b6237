"""Jupyter's side. It takes over the client's connection for one response, so downloads, event streams and WebSockets need no parsing."""

import re
from contextlib import closing, suppress
from http import HTTPStatus
from typing import Any

from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.serverapp import ServerApp
from tornado.httputil import HTTPHeaders, HTTPInputError
from tornado.iostream import IOStream
from tornado.routing import PathMatches, Rule
from tornado.web import HTTPError, authenticated

from regent_kernels.link import Link
from regent_kernels.tasks import spawn

from . import heads
from .discovery import open_port
from .tunnel import CHUNK_BYTES

ROUTE = r"proxy/(?P<absolute>absolute/)?(?:(?P<container>[\w.-]+):)?(?P<port>[0-9]{1,5})"
MAX_HEAD_BYTES = 64 * 1024
# Without this response header, the gateway removes `token` from the URL that a browser opens.
KEEP_QUERY = "X-Regent-Keep-Query"


class DashboardHandler(JupyterHandler):
    _link: Link | None = None
    _is_abandoned = False

    def check_xsrf_cookie(self) -> None:
        """A dashboard's page does not know Jupyter's XSRF token, so `_proxy` checks the origin instead."""

    def on_connection_close(self) -> None:
        self._is_abandoned = True
        if self._link:
            self._link.abort()

    @authenticated
    async def _proxy(self, absolute: str | None, container: str | None, port: str) -> None:
        if self.request.headers.get("Sec-Fetch-Site") != "same-origin" and not self.check_origin():
            raise HTTPError(403, "Pages of other origins may not use a dashboard.")
        prefix = "" if absolute else f"{self.base_url}proxy/{f'{container}:' if container else ''}{port}"
        if self.request.path == prefix:
            if self._has_own_token():
                self.set_header(KEEP_QUERY, "1")
            self.redirect(f"{prefix}/?{self.request.query}".removesuffix("?"))
            return
        link = self._link = await open_port(container, int(port))
        if link is None:
            self._refuse(HTTPStatus.NOT_FOUND, f"No program of yours listens on port {port} in {container or 'any reachable container'}.")
            return
        try:
            if not self._is_abandoned:
                await self._exchange(link, prefix, int(port))
        finally:
            link.abort()

    get = head = post = put = patch = delete = options = _proxy

    def _has_own_token(self) -> bool:
        login: Any = self.identity_provider
        tokens = self.request.query_arguments.get("token", [])
        return bool(tokens) and login.token.encode() not in tokens

    async def _exchange(self, link: Link, prefix: str, port: int) -> None:
        login: Any = self.identity_provider
        link.send({}, [heads.request_head(self.request, prefix, login.token, login.get_cookie_name(self))])
        # A server may answer before it has read the body.
        spawn(_send_body(link, self.request.body))
        try:
            status, status_line, headers, rest = await _receive_head(link)
        except (OSError, HTTPInputError):
            self._refuse(HTTPStatus.BAD_GATEWAY, f"The program on port {port} sent no valid HTTP response.")
            return
        is_upgraded = status == HTTPStatus.SWITCHING_PROTOCOLS
        if not is_upgraded:
            headers["Connection"] = "close"
        if "Location" in headers:
            headers["Location"] = heads.prefixed_location(headers["Location"], prefix, self.request.host, port)
        headers.add("Content-Security-Policy", "frame-ancestors 'self'")
        if self._has_own_token():
            headers[KEEP_QUERY] = "1"
        # A token in the URL logs the browser in.
        for cookie in getattr(self, "_new_cookie", {}).values():
            headers.add("Set-Cookie", cookie.OutputString())
        await _relay(link, self.detach(), heads.encode(status_line, headers) + rest, is_upgraded)

    def _refuse(self, status: HTTPStatus, message: str) -> None:
        """Jupyter's page for status 404 omits the message."""
        self.set_status(status)
        self.set_header("Content-Type", "text/plain; charset=utf-8")
        self.finish(f"{message}\n")


async def _send_body(link: Link, body: bytes) -> None:
    with suppress(OSError):
        for start in range(0, len(body), CHUNK_BYTES):
            link.send({}, [body[start : start + CHUNK_BYTES]])
            await link.drain()


async def _receive_head(link: Link) -> tuple[int, str, HTTPHeaders, bytes]:
    """The status, status line, headers and first body bytes of the final response."""
    received = b""
    while len(received) <= MAX_HEAD_BYTES and b"HTTP/".startswith(received[:5]):
        received += b"".join((await link.receive())[1])
        while end := heads.END.search(received):
            status_line, _, fields = received[: end.end()].decode("latin-1").partition("\n")
            received = received[end.end() :]
            if not (valid := re.match(r"HTTP/1\.[01] ([0-9]{3})\b", status_line)):
                raise HTTPInputError("invalid status line")
            if (status := int(valid[1])) >= HTTPStatus.OK or status == HTTPStatus.SWITCHING_PROTOCOLS:
                return status, status_line.removesuffix("\r"), HTTPHeaders.parse(fields), received
    raise HTTPInputError("invalid response head")


async def _relay(link: Link, client: IOStream, first: bytes, is_upgraded: bool) -> None:
    async def upload() -> None:
        with suppress(OSError):
            while True:
                data = await client.read_bytes(CHUNK_BYTES, partial=True)
                # Otherwise these bytes are a further request, whose login nobody has checked.
                if is_upgraded:
                    link.send({}, [data])
                    await link.drain()
        if client.closed():
            link.abort()

    client.set_nodelay(True)
    spawn(upload())
    with closing(client), suppress(OSError):
        await client.write(first)
        while True:
            await client.write(b"".join((await link.receive())[1]))


def install(app: ServerApp) -> None:
    # It precedes the routes of an installed jupyter-server-proxy, which reaches only this container.
    app.web_app.default_router.rules.insert(0, Rule(PathMatches(f"{re.escape(app.base_url)}{ROUTE}(?:/.*)?"), DashboardHandler))
