"""After a failover, no request reaches a handler until the cached names have expired, except the daemon's check."""

import asyncio
import socket
import time
from contextlib import closing
from typing import override

from tornado.iostream import IOStream
from tornado.web import Application, RequestHandler

from regent_jupyter.server.hold import HoldingServer


class Echo(RequestHandler):
    @override
    def put(self) -> None:
        self.write(self.request.body)


async def put_in_turn(hold_s: float, *paths: str) -> None:
    """Sends the requests on one connection, as a gateway does, and waits for each body to return."""
    server = HoldingServer(Application([(".*", Echo)]))
    server.hold_requests(hold_s, exempt_path="/api/me")
    ours, theirs = socket.socketpair()
    server.handle_stream(IOStream(theirs), ("127.0.0.1", 0))
    reader, writer = await asyncio.open_connection(sock=ours)
    with closing(writer):
        for path in paths:
            writer.write(f"PUT {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\nsaved".encode())
            assert (await asyncio.wait_for(reader.readuntil(b"saved"), 30)).startswith(b"HTTP/1.1 200")
    await server.close_all_connections()


async def test_the_exempt_path_is_answered_during_the_hold() -> None:
    await put_in_turn(3600, "/api/me")


async def test_a_save_waits_even_on_a_connection_that_began_with_the_exempt_path() -> None:
    start = time.monotonic()
    await put_in_turn(0.3, "/api/me", "/api/contents/a.txt", "/api/contents/b.txt")
    assert time.monotonic() - start >= 0.3
