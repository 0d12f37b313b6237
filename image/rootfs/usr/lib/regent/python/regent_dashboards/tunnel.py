"""The supervisor's side: connects a link to a port of this container. After the reply, each message carries one part of the byte stream."""

import asyncio
import json
import os
from contextlib import closing, suppress
from pathlib import Path

from regent_kernels.link import CONNECT_TIMEOUT_S, PORT, Link
from regent_kernels.tasks import spawn
from regent_sockets import listeners

CONFIG = Path("/etc/regent/jupyter_server_config.json")
CHUNK_BYTES = 64 * 1024


async def serve_port(link: Link, port: int) -> None:
    """Returns without a reply unless the user listens on the port, just as a supervisor of an earlier release does."""
    if (connection := await _connect(port)) is None:
        return
    reader, writer = connection
    with closing(writer):
        link.allow_pauses()
        link.send({"connected": True})
        upload = spawn(_upload(link, writer))
        try:
            while data := await reader.read(CHUNK_BYTES):
                link.send({}, [data])
                await link.drain()
        finally:
            upload.cancel()


async def _connect(port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter] | None:
    jupyter = json.loads(CONFIG.read_bytes())["ServerApp"]
    owners = {owner for listening, owner in await asyncio.to_thread(listeners) if listening == port}
    # Jupyter and the supervisor run as the user too.
    if owners == {os.getuid()} and port not in (jupyter["port"], PORT):
        for address in ("127.0.0.1", "::1", jupyter["ip"]):
            with suppress(OSError):
                return await asyncio.wait_for(asyncio.open_connection(address, port), CONNECT_TIMEOUT_S)
    return None


async def _upload(link: Link, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while True:
            _, (data,) = await link.receive()
            writer.write(data)
            await writer.drain()
    writer.transport.abort()
