"""
Joins a WebSocket to the numbered streams of a supervisor.

A page with resume.js names its position when it reconnects, and resends the inputs that did not arrive, so each message is delivered once.
For it, a text frame `#JSON` precedes every message. For any other client, the position is the last ping that it answered.
"""

import asyncio
import json
import uuid
from collections.abc import Callable
from contextlib import closing, suppress
from typing import Any

from tornado.iostream import IOStream
from tornado.web import HTTPError
from tornado.websocket import WebSocketClosedError

from regent_jupyter.container.tasks import spawn
from regent_jupyter.upstream.patch import replace

from ..link import Json, Link
from .registry import registry

REACHABLE_TIMEOUT_S, PREVIOUS_TIMEOUT_S = 60, 15
# WebSocket close codes. resume.js reconnects after any but the second.
SERVICE_RESTART, FINAL = 1012, 4000

# The newest relay of each kernel or terminal and client, until the supervisor has all of its inputs.
_newest: dict[tuple[str, str], "Relay"] = {}


async def until_reachable(hosted_id: str) -> None:
    try:
        await asyncio.wait_for(registry.until_reachable(hosted_id), REACHABLE_TIMEOUT_S)
    except OSError as error:
        raise HTTPError(504 if isinstance(error, TimeoutError) else 404, "%s is not reachable", hosted_id) from None


def _ignore_write_errors(stream: IOStream) -> None:
    """Tornado closes a stream when a write fails, which discards the unread messages of a client that has left."""
    write = stream.write_to_fd

    def write_or_discard(data: memoryview) -> int:
        try:
            return write(data)
        except ConnectionError:
            return len(data)

    replace(stream, "write_to_fd", write_or_discard)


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
        self._finished = asyncio.Event()
        self._inputs = self._written = self._last_replayed = 0
        self._awaits_pong = False
        self._keep_alive = socket.on_pong
        replace(socket, "on_pong", self._on_pong)

    async def open(self) -> Json | None:
        """Returns the supervisor's answer, or None after closing the WebSocket for another attempt."""
        # Otherwise a message waits up to 40 ms for the acknowledgment of the one before it.
        if self._socket.ws_connection:
            self._socket.set_nodelay(True)
            _ignore_write_errors(self._socket.ws_connection.stream)
        stream, _, position = self._position_text.partition(".")
        request = {"client": self._client, "owner": self._owner, "stream": stream or None}
        request["takesWidgetText"] = bool(self._socket.get_argument("regent_widget_text", ""))
        request["position"] = int(position) if position.isdecimal() else None
        with suppress(OSError):
            await self._succeed_previous()
            async with asyncio.timeout(REACHABLE_TIMEOUT_S):
                self._link = await registry.attach(self._hosted_id, request)
                hello, _ = await self._link.receive()
            if "isReplaced" in hello and not self._is_closed:
                return hello
            if "stream" in hello and not self._is_closed:
                self._inputs, self._last_replayed = hello["received"], hello["last"]
                # The unread inputs of a client that has left still need the link.
                with suppress(WebSocketClosedError):
                    self._mark({field: hello[field] for field in ("stream", "position", "received")})
                return hello
        if self._link:
            self._link.close()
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
        """The inputs so far still reach the supervisor."""
        if not self._is_closed:
            self._is_closed = True
            spawn(self._finish())

    async def _succeed_previous(self) -> None:
        """
        The supervisor drops a client's earlier link, and only resume.js would resend what that still carried. Tornado reads the earlier
        WebSocket until its client confirms the close, for at most 5 s.
        """
        if not self.can_resume:
            previous, _newest[self._hosted_id, self._client] = _newest.get((self._hosted_id, self._client)), self
            if previous:
                previous._socket.close(SERVICE_RESTART)
                with suppress(TimeoutError):
                    await asyncio.wait_for(previous._finished.wait(), PREVIOUS_TIMEOUT_S)

    async def _finish(self) -> None:
        try:
            if self._task:
                self._task.cancel()
                await asyncio.wait([self._task])
            if self._link:
                with closing(self._link), suppress(TimeoutError):
                    # A supervisor of 0.4.0 does not know this message, and closes the link for that reason.
                    self._link.send({"isLeaving": True})
                    await asyncio.wait_for(self._link.until_closed(), REACHABLE_TIMEOUT_S)
        finally:
            self._finished.set()
            if _newest.get((self._hosted_id, self._client)) is self:
                del _newest[self._hosted_id, self._client]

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
