"""
One client's connection to a kernel or terminal, across broken links.

Inputs are numbered, and stay in an outbox until the supervisor confirms them. It reports the number of the last input that it has taken
with each output, and in the hello that begins each link. A new link therefore carries exactly the inputs that are missing.
"""

import asyncio
from collections import deque
from contextlib import ExitStack, suppress
from dataclasses import dataclass

from tornado.web import HTTPError

from ..link import Json, Link
from .host import FIRST_RETRY_S, SLOWEST_RETRY_S
from .registry import registry

REACHABLE_TIMEOUT_S = 60


async def until_reachable(hosted_id: str) -> None:
    try:
        await asyncio.wait_for(registry.until_reachable(hosted_id), REACHABLE_TIMEOUT_S)
    except OSError as error:
        raise HTTPError(504 if isinstance(error, TimeoutError) else 404, "%s is not reachable", hosted_id) from None


class ReplacedError(ConnectionError):
    """The process was lost, and another one has its id."""


@dataclass
class Input:
    header: Json
    parts: list[bytes]
    # If so, the supervisor may have taken it.
    was_sent: bool = False


class Attachment:
    """
    `attach` and `receive` raise ReplacedError, TimeoutError if the supervisor stays unreachable, or ConnectionError after a shutdown.
    Only `close` may follow. A client's earlier attachment must be closed before its next one attaches.
    """

    def __init__(self, hosted_id: str, request: Json) -> None:
        """Updates the stream and the position in `request`, from which the next link resumes."""
        # The outputs up to this position had waited in the supervisor's buffer.
        self.last_replayed = 0
        self._hosted_id = hosted_id
        self._request = request
        self._link: Link | None = None
        self._outbox: deque[Input] = deque()
        # The number of the input before the outbox. The first hello sets it.
        self._confirmed = 0
        self._was_attached = False
        self._last_output = -1

    def send(self, item: Input) -> None:
        self._outbox.append(item)
        self._transmit(len(self._outbox), item)

    def acknowledge(self, position: int) -> None:
        self._request["position"] = position
        if self._link:
            self._link.send({"acknowledged": position})

    async def attach(self) -> Json:
        """Replaces the link, and returns the supervisor's hello."""
        self._drop_link()
        self._link, hello = await self._open_link()
        if "isReplaced" in hello:
            raise ReplacedError
        if self._was_attached:
            self._confirm(hello["received"])
        self._was_attached, self._confirmed, self.last_replayed = True, hello["received"], hello["last"]
        self._request.update(stream=hello["stream"], position=hello["position"])
        for offset, item in enumerate(self._outbox, 1):
            self._transmit(offset, item)
        return hello

    async def receive(self) -> tuple[Json, list[bytes]] | None:
        """Returns the next output, or None after the last one of a process that was shut down."""
        while True:
            with suppress(OSError):
                while self._link:
                    header, parts = await self._link.receive()
                    if "isClosed" in header:
                        return None
                    self._confirm(header["received"])
                    # A new link repeats the outputs that the client has not acknowledged.
                    if header["position"] > self._last_output:
                        self._last_output = header["position"]
                        return header, parts
            await self.attach()

    async def flush(self) -> None:
        """Tries to deliver the outbox of a client that has left. Outputs stay with the supervisor."""
        with suppress(OSError):
            async with asyncio.timeout(REACHABLE_TIMEOUT_S):
                while True:
                    if self._link:
                        self._link.send({"isLeaving": True})
                        await self._link.until_closed()
                    if not self._outbox:
                        return
                    # The link may also have closed because it broke. Only a hello tells what has arrived.
                    await self.attach()

    def close(self) -> list[Input]:
        """Removes and returns the unconfirmed inputs."""
        self._drop_link()
        unconfirmed, self._outbox = list(self._outbox), deque()
        return unconfirmed

    async def _open_link(self) -> tuple[Link, Json]:
        delay_s = FIRST_RETRY_S
        async with asyncio.timeout(REACHABLE_TIMEOUT_S):
            while True:
                host = await registry.until_reachable(self._hosted_id)
                with suppress(OSError), ExitStack() as on_failure:
                    link = await host.open("attach", {"id": self._hosted_id, **self._request})
                    on_failure.callback(link.abort)
                    hello, _ = await link.receive()
                    if "error" not in hello:
                        on_failure.pop_all()
                        return link, hello
                await asyncio.sleep(delay_s)
                delay_s = min(2 * delay_s, SLOWEST_RETRY_S)

    def _transmit(self, offset: int, item: Input) -> None:
        if self._link:
            item.was_sent = True
            self._link.send({"number": self._confirmed + offset, **item.header}, item.parts)

    def _confirm(self, received: int) -> None:
        while self._outbox and self._confirmed < received:
            self._outbox.popleft()
            self._confirmed += 1

    def _drop_link(self) -> None:
        if self._link:
            self._link.abort()
            self._link = None
