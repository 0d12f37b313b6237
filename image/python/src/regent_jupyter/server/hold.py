"""
Holds back the first requests of a Jupyter that has begun to serve. Its host may have cached the name of a file that the previous server
has replaced. The daemon checks the login and opens the route while that name expires.
"""

import asyncio
import time
from collections.abc import Awaitable
from typing import Any, override

from tornado.httputil import HTTPConnection, HTTPHeaders, HTTPMessageDelegate

from .login import TrackingServer


class HoldingServer(TrackingServer):
    _held_until = 0.0
    _exempt_path = ""

    def hold_requests(self, duration_s: float, exempt_path: str) -> None:
        """Delays all requests but those for one path. Call this before the first connection is accepted."""
        self._held_until = time.monotonic() + duration_s
        self._exempt_path = exempt_path

    @override
    def start_request(self, server_conn: object, request_conn: HTTPConnection) -> HTTPMessageDelegate:
        request = super().start_request(server_conn, request_conn)
        return _HeldRequest(request, self._held_until, self._exempt_path) if time.monotonic() < self._held_until else request


class _HeldRequest(HTTPMessageDelegate):
    def __init__(self, request: HTTPMessageDelegate, until: float, exempt_path: str) -> None:
        self._request = request
        self._until = until
        self._exempt_path = exempt_path

    @override
    async def headers_received(self, start_line: Any, headers: HTTPHeaders) -> None:
        if start_line.path != self._exempt_path:
            await asyncio.sleep(self._until - time.monotonic())
        if (pending := self._request.headers_received(start_line, headers)) is not None:
            await pending

    @override
    def data_received(self, chunk: bytes) -> Awaitable[None] | None:
        return self._request.data_received(chunk)

    @override
    def finish(self) -> None:
        self._request.finish()

    @override
    def on_connection_close(self) -> None:
        self._request.on_connection_close()
