"""The ZeroMQ sockets of one kernel process. They are on loopback, and the signing key stays in the container."""

import asyncio
import hmac
import json
import os
import secrets
import socket
import uuid
from collections.abc import Callable
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from pathlib import Path

import zmq
import zmq.asyncio

from regent_checkpoint.records import REPORT_SUFFIX
from regent_jupyter.container.tasks import spawn

from ..link import Json

DELIMITER = b"<IDS|MSG>"
SOCKET_TYPES = {"shell": zmq.DEALER, "control": zmq.DEALER, "stdin": zmq.DEALER, "iopub": zmq.SUB}
RECONNECT_MS, SLOWEST_RECONNECT_MS = 2, 16
LAST_READ_S = 0.002


def message(kind: str, content: Json, session: str, parent: bytes = b"{}", message_id: str = "") -> list[bytes]:
    """The header, parent header, metadata and content of a new message."""
    header = {
        "msg_id": message_id or uuid.uuid4().hex,
        "msg_type": kind,
        "session": session,
        "username": "regent",
        "date": datetime.now(UTC).isoformat().replace("+00:00", "Z"),
        "version": "5.3",
    }
    return [json.dumps(header).encode(), parent, b"{}", json.dumps(content).encode()]


def _free_ports(names: list[str]) -> dict[str, int]:
    with ExitStack() as stack:
        return {name: stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for name in names}


class Channels:
    """Writes the connection file. `connect` follows once the process has been started."""

    def __init__(self, file: Path, details: Json) -> None:
        self._file, self._report = file, file.with_suffix(REPORT_SUFFIX)
        self._report.unlink(missing_ok=True)
        self._key = secrets.token_hex(16)
        self._ports = _free_ports([f"{name}_port" for name in (*SOCKET_TYPES, "hb")])
        self._sockets: dict[str, zmq.asyncio.Socket] = {}
        self._readers: list[asyncio.Task[None]] = []
        info = {**self._ports, "ip": "127.0.0.1", "key": self._key, "transport": "tcp", "signature_scheme": "hmac-sha256", **details}
        with open(file, "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as output:
            json.dump(info, output)

    def connect(self, on_message: Callable[[str, list[bytes]], None]) -> None:
        # The kernel sends a request for input to the identity that sent the cell.
        identity = uuid.uuid4().hex.encode()
        for name, kind in SOCKET_TYPES.items():
            channel = self._sockets[name] = zmq.asyncio.Context.instance().socket(kind)
            channel.identity, channel.linger, channel.hwm = identity, 0, 0
            channel.reconnect_ivl, channel.reconnect_ivl_max = RECONNECT_MS, SLOWEST_RECONNECT_MS
            if kind == zmq.SUB:
                channel.subscribe(b"")
            channel.connect(f"tcp://127.0.0.1:{self._ports[f'{name}_port']}")
            self._readers.append(spawn(self._read(name, on_message)))

    def send(self, channel: str, parts: list[bytes]) -> None:
        self._sockets[channel].send_multipart([DELIMITER, self._sign(parts), *parts])

    def read_restore(self) -> Json | None:
        """What the kernel has reported about its restored variables, if it has restored any."""
        with suppress(OSError, ValueError):
            match report := json.loads(self._report.read_bytes()):
                case {"included": dict(), "lost": list()}:
                    return report
        return None

    async def drain(self) -> None:
        """Waits until the messages that have arrived are handled. The process must have exited."""
        pairs = list(zip(self._sockets.values(), self._readers, strict=True))
        while any(not reader.done() and int(channel.get(zmq.EVENTS)) & zmq.POLLIN for channel, reader in pairs):
            await asyncio.sleep(0)
        # A reader may have received its last message without having run yet.
        await asyncio.sleep(LAST_READ_S)

    def close(self) -> None:
        for reader in self._readers:
            reader.cancel()
        for channel in self._sockets.values():
            channel.close()
        for file in (self._file, self._report):
            file.unlink(missing_ok=True)

    def _sign(self, parts: list[bytes]) -> bytes:
        return hmac.digest(self._key.encode(), b"".join(parts[:4]), "sha256").hex().encode()

    async def _read(self, name: str, on_message: Callable[[str, list[bytes]], None]) -> None:
        while True:
            frames = await self._sockets[name].recv_multipart()
            if DELIMITER in frames[:-5]:
                signature, *parts = frames[frames.index(DELIMITER) + 1 :]
                if hmac.compare_digest(signature, self._sign(parts)):
                    on_message(name, parts)
            # A socket that always has a message would never yield to other tasks.
            await asyncio.sleep(0)
