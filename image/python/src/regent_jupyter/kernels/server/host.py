"""Jupyter's connection to the supervisor of one container."""

import asyncio
import itertools
from collections.abc import Callable, Sequence
from contextlib import closing, suppress

from regent_jupyter.container.tasks import spawn

from .. import link
from ..link import Json, Link

FIRST_RETRY_S, SLOWEST_RETRY_S = 0.05, 1


class RefusedError(RuntimeError):
    """The supervisor answered with an error."""


class Host:
    """Reconnects until it is closed. `states` is the last that the supervisor reported, or None before its first answer."""

    def __init__(
        self, task_id: str, address: str | None, hello: Callable[[], Json], on_change: Callable[["Host", list[str]], None]
    ) -> None:
        """Without an address it is this container. `on_change` gets the ids whose state arrived."""
        self.task_id = task_id
        self.accepts = True
        self.was_tried = False
        self.states: dict[str, Json] | None = None
        self._address = address
        self._hello = hello
        self._on_change = on_change
        self._manager: Link | None = None
        self._links: set[Link] = set()
        self._discarded: set[str] = set()
        self._numbers = itertools.count()
        self._calls: dict[int, asyncio.Future[Json]] = {}
        self._task = spawn(self._stay_connected())

    @property
    def is_connected(self) -> bool:
        return self._manager is not None

    async def open(self, purpose: str, request: Json) -> Link:
        opened = await (link.connect_locally() if self._address is None else link.connect(self.task_id, self._address))
        opened.send({"purpose": purpose, **self._hello(), **request})
        self._links = {other for other in self._links if not other.is_closed} | {opened}
        return opened

    async def call(self, method: str, request: Json, parts: Sequence[bytes] = ()) -> Json:
        """After a ConnectionError, the call may or may not have taken effect."""
        if self._manager is None:
            raise ConnectionError(f"{self.task_id} is not connected")
        number = next(self._numbers)
        reply = self._calls[number] = asyncio.get_running_loop().create_future()
        self._manager.send({"method": method, "call": number, **request}, parts)
        if "error" in await reply:
            raise RefusedError(reply.result()["error"])
        return reply.result()

    def discard(self, hosted_id: str) -> None:
        """Has the process killed and forgotten, now or at the next connection."""
        self._discarded.add(hosted_id)
        if self.states:
            self.states.pop(hosted_id, None)
        if self._manager:
            self._manager.send({"method": "remove", "id": hosted_id, "call": None})

    def outlive_server(self) -> None:
        if self._manager:
            self._manager.send({"method": "outlive"})

    def close(self) -> None:
        self._task.cancel()

    async def _stay_connected(self) -> None:
        delay_s = FIRST_RETRY_S
        while True:
            try:
                with suppress(OSError), closing(await self.open("manage", {})) as manager:
                    async with asyncio.timeout(link.CONNECT_TIMEOUT_S):
                        answer, _ = await manager.receive()
                    if "states" in answer:
                        delay_s = FIRST_RETRY_S
                        await self._follow(manager, answer["states"])
            finally:
                self._disconnect()
            self.was_tried = True
            self._on_change(self, [])
            await asyncio.sleep(delay_s)
            delay_s = min(2 * delay_s, SLOWEST_RETRY_S)

    async def _follow(self, manager: Link, states: dict[str, Json]) -> None:
        self._manager, self.states, self.was_tried = manager, states, True
        self._discarded &= states.keys()
        for hosted_id in list(self._discarded):
            self.discard(hosted_id)
        if not self._hello()["endsWithServer"]:
            self.outlive_server()
        self._on_change(self, list(states))
        while True:
            message, _ = await manager.receive()
            if "call" in message:
                if (reply := self._calls.pop(message["call"], None)) and not reply.done():
                    reply.set_result(message)
            elif message["state"] is None:
                self._discarded.discard(message["id"])
                states.pop(message["id"], None)
                self._on_change(self, [])
            elif message["id"] not in self._discarded:
                states[message["id"]] = message["state"]
                self._on_change(self, [message["id"]])

    def _disconnect(self) -> None:
        self._manager = None
        while self._links:
            self._links.pop().abort()
        while self._calls:
            if not (reply := self._calls.popitem()[1]).done():
                reply.set_exception(ConnectionError(f"lost the connection to {self.task_id}"))
