"""The supervisor's side: connects a link to a port of this container. After the reply, each message carries one part of the byte stream."""

import asyncio
import os
import socket
from contextlib import ExitStack, suppress

from regent_jupyter.container.settings import jupyter_config
from regent_jupyter.container.tasks import spawn
from regent_jupyter.kernels.link import CONNECT_TIMEOUT_S, PORT, Link
from regent_sockets import listeners

CHUNK_BYTES = 64 * 1024
# How long Jupyter gets to close the link after the end of a response.
CLOSE_TIMEOUT_S = 2


async def serve_port(link: Link, port: int) -> None:
    """Returns without a reply unless the user listens on the port."""
    if (connection := await _connect(port)) is None:
        return
    with connection:
        link.allow_pauses()
        link.send({"connected": True})
        upload = spawn(_upload(link, connection))
        try:
            with suppress(ConnectionError):
                while data := await asyncio.get_running_loop().sock_recv(connection, CHUNK_BYTES):
                    link.send({}, [data])
                    await link.drain()
            # Closing a link on which Jupyter still sends would reset it, and lose the response. So Jupyter closes it.
            link.send({"isEnd": True}, [b""])
            await asyncio.wait([upload], timeout=CLOSE_TIMEOUT_S)
        finally:
            upload.cancel()
            await asyncio.wait([upload])


async def _connect(port: int) -> socket.socket | None:
    """An asyncio stream would drop a response that it has not read when a write fails, as after the refusal of an upload."""
    jupyter = jupyter_config()["ServerApp"]
    owners = {owner for listening, owner in await asyncio.to_thread(listeners) if listening == port}
    # Jupyter and the supervisor run as the user too.
    if owners == {os.getuid()} and port not in (jupyter["port"], PORT):
        for address in ("127.0.0.1", "::1", jupyter["ip"]):
            with suppress(OSError), ExitStack() as on_failure:
                connection = on_failure.enter_context(socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET))
                connection.setblocking(False)
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                await asyncio.wait_for(asyncio.get_running_loop().sock_connect(connection, (address, port)), CONNECT_TIMEOUT_S)
                on_failure.pop_all()
                return connection
    return None


async def _upload(link: Link, connection: socket.socket) -> None:
    """Reads until the link closes, also after the server has stopped reading."""
    with suppress(OSError):
        while True:
            _, (data,) = await link.receive()
            with suppress(OSError):
                await asyncio.get_running_loop().sock_sendall(connection, data)
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
