"""One request to a dashboard. The response goes straight to the client's connection, so streams and WebSockets need no parsing."""

import asyncio
import re
import socket
from collections.abc import Callable
from contextlib import closing, suppress
from http import HTTPStatus

from tornado.httputil import HTTPHeaders, HTTPInputError
from tornado.iostream import IOStream

from regent_jupyter.container.tasks import spawn
from regent_jupyter.kernels.link import Link

from . import heads
from .tunnel import CHUNK_BYTES

MAX_HEAD_BYTES = 64 * 1024


class Exchange:
    """Both directions run at once, because a server may answer before it has read the request's body, or while it reads."""

    def __init__(self, link: Link, client: IOStream, head: bytes, is_chunked: bool, adjust: Callable[[HTTPHeaders], None]) -> None:
        """Sends the request's `head`. `adjust` may edit the headers of the response."""
        self._link = link
        self._client = client
        self._is_chunked = is_chunked
        # The result is None if the server sent no valid response.
        self._status: asyncio.Future[int | None] = asyncio.Future()
        link.send({}, [head])
        self._download_task = spawn(self._download(adjust))

    async def send_body(self, part: bytes) -> None:
        """Waits while the server is behind. Once the server has closed its side, the rest of the body is dropped."""
        if part and not self._link.is_closed:
            # Tornado has removed the client's framing.
            self._link.send({}, [b"%x\r\n%b\r\n" % (len(part), part) if self._is_chunked else part])
            with suppress(OSError):
                await self._link.drain()

    async def complete(self, detach: Callable[[], object]) -> bool:
        """Ends the body, and waits for the end of the response. Without a valid response, it returns False and does not call `detach`."""
        if self._is_chunked:
            self._link.send({}, [b"0\r\n\r\n"])
        if (status := await self._status) is None:
            return False
        detach()
        with closing(self._client):
            spawn(self._upload(status == HTTPStatus.SWITCHING_PROTOCOLS))
            await self._download_task
        return True

    def abort(self) -> None:
        self._link.abort()

    async def _download(self, adjust: Callable[[HTTPHeaders], None]) -> None:
        try:
            status, status_line, headers, rest = await _receive_head(self._link)
            if status != HTTPStatus.SWITCHING_PROTOCOLS:
                headers["Connection"] = "close"
            adjust(headers)
            self._status.set_result(status)
            self._client.set_nodelay(True)
            await self._client.write(heads.encode(status_line, headers) + rest)
            while True:
                await self._client.write(await _receive(self._link))
        except (OSError, HTTPInputError):
            # A response may end only with its connection. A full close would reset a client that is still sending.
            if self._status.done() and self._client.socket:
                with suppress(OSError):
                    self._client.socket.shutdown(socket.SHUT_WR)
        finally:
            self.abort()
            if not self._status.done():
                self._status.set_result(None)

    async def _upload(self, is_upgraded: bool) -> None:
        """Reads what follows the request, and so also notices when the client leaves."""
        with suppress(OSError):
            while True:
                data = await self._client.read_bytes(CHUNK_BYTES, partial=True)
                # Otherwise these bytes are a further request, whose login has not been checked.
                if is_upgraded:
                    self._link.send({}, [data])
                    await self._link.drain()
        if self._client.closed():
            self.abort()


async def _receive(link: Link) -> bytes:
    """Raises OSError once the server has closed its connection."""
    header, parts = await link.receive()
    if header.get("isEnd"):
        raise ConnectionResetError("the server closed the connection")
    return b"".join(parts)


async def _receive_head(link: Link) -> tuple[int, str, HTTPHeaders, bytes]:
    """The status, status line, headers and first body bytes of the final response."""
    received = b""
    while len(received) <= MAX_HEAD_BYTES and b"HTTP/".startswith(received[:5]):
        received += await _receive(link)
        while end := heads.END.search(received):
            status_line, _, fields = received[: end.end()].decode("latin-1").partition("\n")
            received = received[end.end() :]
            if not (valid := re.match(r"HTTP/1\.[01] ([0-9]{3})\b", status_line)):
                raise HTTPInputError("invalid status line")
            if (status := int(valid[1])) >= HTTPStatus.OK or status == HTTPStatus.SWITCHING_PROTOCOLS:
                return status, status_line.removesuffix("\r"), HTTPHeaders.parse(fields), received
    raise HTTPInputError("invalid response head")
