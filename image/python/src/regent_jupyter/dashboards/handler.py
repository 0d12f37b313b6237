"""Jupyter's side: checks the login, finds the port, and hands the request to an exchange."""

import re
import sys
from http import HTTPStatus
from typing import Any, override

from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.serverapp import ServerApp
from tornado.httputil import HTTPHeaders
from tornado.routing import PathMatches, Rule
from tornado.web import HTTPError, authenticated, stream_request_body

from . import heads
from .discovery import open_port
from .exchange import Exchange

ROUTE = r"proxy/(?P<absolute>absolute/)?(?:(?P<container>(?:[\w.-]+@)?[\w.-]+):)?(?P<port>[0-9]{1,5})"
# Without this response header, the gateway removes `token` from the URL that a browser opens.
KEEP_QUERY = "X-Regent-Keep-Query"


@stream_request_body
class DashboardHandler(JupyterHandler):
    """Tornado calls `prepare` with the request's head, `data_received` with each part of the body, and then the method."""

    _exchange: Exchange | None = None
    _is_abandoned = False

    @override
    def check_xsrf_cookie(self) -> None:
        """A dashboard's page does not know Jupyter's XSRF token, so `_connect` checks the origin instead."""

    @override
    def set_default_headers(self) -> None:
        super().set_default_headers()
        # Tornado closes the connection after a response from `prepare`, but does not announce that.
        self.set_header("Connection", "close")

    @override
    def on_connection_close(self) -> None:
        super().on_connection_close()
        self._is_abandoned = True
        if self._exchange:
            self._exchange.abort()

    @override
    async def prepare(self, **kwargs: Any) -> None:
        await super().prepare(**kwargs)
        # Without a login, `authenticated` raises an error, or redirects and returns nothing to await.
        if not self._finished and (connecting := self._connect(**self.path_kwargs)):
            await connecting

    @override
    async def data_received(self, chunk: bytes) -> None:
        if self._exchange:
            await self._exchange.send_body(chunk)

    async def _complete(self, absolute: str | None, container: str | None, port: str) -> None:
        """These refusals wait for the end of the body, because a client that is cut off in mid-upload may never read them."""
        if self._exchange is None:
            self._refuse(HTTPStatus.NOT_FOUND, f"No program of yours listens on port {port} in {container or 'any reachable container'}.")
        elif not await self._exchange.complete(self.detach):
            self._refuse(HTTPStatus.BAD_GATEWAY, f"The program on port {port} sent no valid HTTP response.")

    get = head = post = put = patch = delete = options = _complete

    @authenticated
    async def _connect(self, absolute: str | None, container: str | None, port: str) -> None:
        if self.request.headers.get("Sec-Fetch-Site") != "same-origin" and not self.check_origin():
            raise HTTPError(403, "Pages of other origins may not use a dashboard.")
        prefix = "" if absolute else f"{self.base_url}proxy/{f'{container}:' if container else ''}{port}"
        if self.request.path == prefix:
            if self._has_own_token():
                self.set_header(KEEP_QUERY, "1")
            self.redirect(f"{prefix}/?{self.request.query}".removesuffix("?"))
            return
        connection: Any = self.request.connection
        # Jupyter's limit protects its memory, which a streamed body does not use.
        connection.set_max_body_size(sys.maxsize)
        if (link := await open_port(container, int(port))) is None:
            return
        if self._is_abandoned:
            link.abort()
            return
        login: Any = self.identity_provider
        head = heads.request_head(self.request, prefix, login.token, login.get_cookie_name(self))
        is_chunked = "Transfer-Encoding" in self.request.headers
        self._exchange = Exchange(link, connection.stream, head, is_chunked, lambda headers: self._adjust(headers, prefix, int(port)))

    def _has_own_token(self) -> bool:
        login: Any = self.identity_provider
        tokens = self.request.query_arguments.get("token", [])
        return bool(tokens) and login.token.encode() not in tokens

    def _adjust(self, headers: HTTPHeaders, prefix: str, port: int) -> None:
        """Edits the headers of the dashboard's response."""
        if "Location" in headers:
            headers["Location"] = heads.prefixed_location(headers["Location"], prefix, self.request.host, port)
        headers.add("Content-Security-Policy", "frame-ancestors 'self'")
        if self._has_own_token():
            headers[KEEP_QUERY] = "1"
        # A token in the URL logs the browser in.
        for cookie in getattr(self, "_new_cookie", {}).values():
            headers.add("Set-Cookie", cookie.OutputString())

    def _refuse(self, status: HTTPStatus, message: str) -> None:
        """Jupyter's page for status 404 omits the message."""
        self.set_status(status)
        self.set_header("Content-Type", "text/plain; charset=utf-8")
        self.finish(f"{message}\n")


def install(app: ServerApp) -> None:
    # It precedes the routes of an installed jupyter-server-proxy, which reaches only this container.
    app.web_app.default_router.rules.insert(0, Rule(PathMatches(f"{re.escape(app.base_url)}{ROUTE}(?:/.*)?"), DashboardHandler))
