"""Messages between Jupyter and a supervisor: over a UNIX socket within a container, and over TLS between containers."""

import asyncio
import hmac
import json
import socket
import ssl
import struct
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

Json = dict[str, Any]

SOCKET = "/run/regent/kernels/supervisor"
PORT = 8890
COOKIE_SECRET = Path("/etc/regent/jupyter_cookie_secret")
CONNECT_TIMEOUT_S = 2
# A dead container sends no reset, so the connection to it must time out.
KEEPALIVE_S, UNACKNOWLEDGED_MS = 5, 10_000
COUNT = struct.Struct("!I")


class Link:
    """A message is a JSON header and any number of binary parts."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self.is_closed = False
        raw = writer.get_extra_info("socket")
        if raw is not None and raw.family != socket.AF_UNIX:
            raw.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, KEEPALIVE_S)
            raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, KEEPALIVE_S)
            raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, UNACKNOWLEDGED_MS)

    def allow_pauses(self) -> None:
        """Linux applies the timeout also to a live peer that does not read."""
        raw = self._writer.get_extra_info("socket")
        if raw is not None and raw.family != socket.AF_UNIX:
            raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 0)

    def send(self, header: Json, parts: Sequence[bytes] = ()) -> None:
        """Does nothing once the link is closed; `receive` reports that."""
        if not self._writer.is_closing():
            frames = [json.dumps(header).encode(), *parts]
            self._writer.write(b"".join([struct.pack(f"!I{len(frames)}I", len(frames), *map(len, frames)), *frames]))

    async def drain(self) -> None:
        await self._writer.drain()

    async def receive(self) -> tuple[Json, list[bytes]]:
        """Raises OSError when the link closes. Messages that arrived before a local `close` are dropped."""
        try:
            (count,) = COUNT.unpack(await self._reader.readexactly(COUNT.size))
            lengths = struct.unpack(f"!{count}I", await self._reader.readexactly(count * COUNT.size))
            header, *parts = [await self._reader.readexactly(length) for length in lengths]
        except asyncio.IncompleteReadError:
            raise ConnectionResetError("the connection was closed") from None
        if self.is_closed:
            raise ConnectionResetError("the connection was closed")
        return json.loads(header), parts

    async def until_closed(self) -> None:
        """Discards what arrives until the peer closes the link."""
        with suppress(OSError):
            while await self._reader.read(1 << 16):
                pass

    def close(self) -> None:
        """If the peer is still sending, it loses the messages that it has not handled yet."""
        self.is_closed = True
        self._writer.close()

    def abort(self) -> None:
        """Does not wait for a peer that may be dead."""
        self.is_closed = True
        self._writer.transport.abort()


def tls_context(task_id: str, is_server: bool) -> ssl.SSLContext:
    """Both sides prove that they know the cluster's secret. Addresses are reused, so the key also depends on the supervisor's task id."""
    key = hmac.digest(COOKIE_SECRET.read_bytes(), f"kernel supervisor {task_id}".encode(), "sha256")
    # The client keeps its default of requiring a certificate, and trusts none, so a server cannot avoid the key by presenting one.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    if is_server:
        context.num_tickets = 0
        context.set_psk_server_callback(lambda _identity: key)
    else:
        context.check_hostname = False
        context.set_psk_client_callback(lambda _hint: ("jupyter", key))
    return context


async def connect_locally() -> Link:
    return Link(*await asyncio.open_unix_connection(SOCKET))


async def connect(task_id: str, address: str) -> Link:
    async with asyncio.timeout(CONNECT_TIMEOUT_S):
        return Link(*await asyncio.open_connection(address, PORT, ssl=tls_context(task_id, is_server=False)))
