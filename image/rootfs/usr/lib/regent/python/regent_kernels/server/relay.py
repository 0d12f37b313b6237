"""
Joins a WebSocket to the numbered streams of a supervisor.

A page with resume.js names its position when it reconnects, and resends the inputs that did not arrive, so each message is delivered once.
For it, a text frame `#JSON` precedes every message. For any other client, the position is the last ping that it answered.
"""

import asyncio
import json
import uuid
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from tornado.web import HTTPError
from tornado.websocket import WebSocketClosedError

from ..link import Json, Link
from ..tasks import spawn
from .registry import registry

REACHABLE_TIMEOUT_S = 60
# WebSocket close codes. resume.js reconnects after any but the second.
SERVICE_RESTART, FINAL = 1012, 4000


async def until_reachable(hosted_id: str) -> None:
    try:
        await asyncio.wait_for(registry.until_reachable(hosted_id), REACHABLE_TIMEOUT_S)
    except OSError as error:
        raise HTTPError(504 if isinstance(error, TimeoutError) else 404, "%s is not reachable", hosted_id) from None


class Relay:
    def __init__(self, socket: Any, hosted_id: str) -> None:
        self._socket = socket
        self._hosted_id = hosted_id
        resumed, _, self._position_text = socket.get_argument("regent_resume", "").partition(".")
        self.can_resume = bool(resumed)
        self._owner = socket.get_argument("session_id", "") or uuid.uuid4().hex
        self._client = resumed or self._owner
        self._link: Link | None = None
        self._task: asyncio.Task[None] | None = None
        self._is_closed = False
        self._inputs = self._written = self._last_replayed = 0
        self._awaits_pong = False
        self._keep_alive, socket.on_pong = socket.on_pong, self._on_pong

    async def open(self) -> Json | None:
        """Returns the supervisor's answer, or None after closing the WebSocket for another attempt."""
        # Otherwise a message waits up to 40 ms for the acknowledgment of the one before it.
        if self._socket.ws_connection:
            self._socket.set_nodelay(True)
        stream, _, position = self._position_text.partition(".")
        request = {"client": self._client, "owner": self._owner, "stream": stream or None}
        request["position"] = int(position) if position.isdecimal() else None
        with suppress(OSError, WebSocketClosedError):
            async with asyncio.timeout(REACHABLE_TIMEOUT_S):
                self._link = await registry.attach(self._hosted_id, request)
                hello, _ = await self._link.receive()
            if "isReplaced" in hello and not self._is_closed:
                return hello
            if "stream" in hello and not self._is_closed:
                self._inputs, self._last_replayed = hello["received"], hello["last"]
                self._mark({field: hello[field] for field in ("stream", "position", "received")})
                return hello
        self.close()
        self._socket.close(SERVICE_RESTART)
        return None

    def forward(self, deliver: Callable[[str, list[bytes], bool], None], on_end: Callable[[], None]) -> None:
        """`deliver` gets the channel, the parts, and whether they are replayed. `on_end` follows a shutdown."""
        self._task = spawn(self._forward(deliver, on_end))

    def count_input(self) -> None:
        """Call it once for every message of the client, valid or not."""
        self._inputs += 1

    def send(self, channel: str, parts: list[bytes], **fields: Any) -> None:
        if self._link:
            self._link.send({"number": self._inputs, "channel": channel, **fields}, parts)

    def close(self) -> None:
        self._is_closed = True
        if self._task:
            self._task.cancel()
        if self._link:
            self._link.close()

    async def _forward(self, deliver: Callable[[str, list[bytes], bool], None], on_end: Callable[[], None]) -> None:
        with suppress(OSError, WebSocketClosedError):
            while self._link:
                header, parts = await self._link.receive()
                if "isClosed" in header:
                    on_end()
                    return
                self._mark({"position": header["position"], "received": header["received"]})
                deliver(header["channel"], parts, header["position"] <= self._last_replayed)
                self._written = header["position"]
                self._ping()
        self._socket.close(SERVICE_RESTART)

    def _mark(self, fields: Json) -> None:
        if self.can_resume:
            self._socket.write_message(f"#{json.dumps(fields)}")

    def _ping(self) -> None:
        # Some clients close the connection if many pings arrive at once.
        if not self._awaits_pong:
            self._awaits_pong = True
            self._socket.ping(b"#%d" % self._written)

    def _on_pong(self, data: bytes) -> None:
        self._keep_alive(data)
        if self._link and data.startswith(b"#") and data[1:].isdigit():
            position, self._awaits_pong = min(int(data[1:]), self._written), False
            self._link.send({"acknowledged": position})
            if position < self._written:
                with suppress(WebSocketClosedError):
                    self._ping()
