"""
What `KernelManager.client()` returns. Server extensions such as Voilà talk to a kernel through ZeroMQ sockets, but the kernel's own are on
the loopback of its container. The client therefore gets in-process sockets, whose other ends are relayed to the kernel's supervisor.
"""

import asyncio
import itertools
import sys
import uuid
from contextlib import closing, suppress
from functools import cached_property
from typing import Any, override

import zmq
import zmq.asyncio
from jupyter_client.asynchronous.client import AsyncKernelClient
from jupyter_client.session import DELIM, Session
from traitlets import default

from regent_jupyter.container.tasks import spawn

from ..link import Json, Link
from .registry import registry

RETRY_S = 0.2
# Like a kernel's own socket, the relay drops broadcasts that a client leaves unread.
MOST_UNREAD_BROADCASTS = 100_000

_names_in_use: set[tuple[str, str]] = set()


class SocketRelay:
    """Runs until it is closed or the kernel is shut down, and follows a kernel that restarts in another container."""

    def __init__(self, kernel_id: str, session: Session) -> None:
        self._kernel_id = kernel_id
        self._session = session
        self._sockets: dict[str, zmq.asyncio.Socket] = {}
        self._inputs: asyncio.Queue[tuple[str, list[bytes]]] = asyncio.Queue()
        self._tasks = [spawn(self._stay_attached())]

    def connect(self, channel: str) -> zmq.asyncio.Socket:
        """Returns the client's end of a channel."""
        context, address = zmq.asyncio.Context.instance(), f"inproc://{uuid.uuid4().hex}"
        ours, theirs = context.socket(zmq.PAIR), context.socket(zmq.PAIR)
        for socket in (ours, theirs):
            # A client sends synchronously, so a limit on requests could block the event loop.
            socket.linger, socket.hwm = 0, MOST_UNREAD_BROADCASTS if channel == "iopub" else 0
        ours.bind(address)
        theirs.connect(address)
        self._sockets[channel] = ours
        self._tasks.append(spawn(self._read(channel, ours)))
        return theirs

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        for socket in self._sockets.values():
            socket.close()

    async def _read(self, channel: str, socket: zmq.asyncio.Socket) -> None:
        while True:
            frames = await socket.recv_multipart()
            self._inputs.put_nowait((channel, frames[frames.index(DELIM) + 2 :]))

    async def _stay_attached(self) -> None:
        # A supervisor remembers a limited number of clients. With a new name for each, an extension that polls would displace the pages.
        name = next(name for n in itertools.count() if (self._kernel_id, name := f"extension-{n}") not in _names_in_use)
        _names_in_use.add((self._kernel_id, name))
        request: Json = {"client": name, "owner": name, "stream": None, "position": sys.maxsize}
        try:
            while self._kernel_id in registry.records:
                with suppress(OSError), closing(await registry.attach(self._kernel_id, request)) as link:
                    await self._exchange(link, request)
                await asyncio.sleep(RETRY_S)
        finally:
            _names_in_use.remove((self._kernel_id, name))
            for task in self._tasks:
                task.cancel()

    async def _exchange(self, link: Link, request: Json) -> None:
        """Keeps the position in `request`, from which the next link resumes."""
        hello, _ = await link.receive()
        request.update(stream=hello.get("stream"), position=hello.get("position", sys.maxsize))
        if "stream" not in hello:
            return
        sending = spawn(self._send_inputs(link, hello["received"]))
        try:
            while True:
                header, parts = await link.receive()
                if "isClosed" in header:
                    return
                if socket := self._sockets.get(header["channel"]):
                    with suppress(zmq.Again):
                        await socket.send_multipart([DELIM, self._session.sign(parts[:4]), *parts], zmq.DONTWAIT)
                request["position"] = header["position"]
                link.send({"acknowledged": header["position"]})
        finally:
            sending.cancel()

    async def _send_inputs(self, link: Link, received: int) -> None:
        for number in itertools.count(received + 1):
            channel, parts = await self._inputs.get()
            link.send({"number": number, "channel": channel}, parts)


class RelayedClient(AsyncKernelClient):
    @default("context")
    def _default_context(self) -> zmq.asyncio.Context:
        return zmq.asyncio.Context.instance()

    @cached_property
    def _relay(self) -> SocketRelay:
        manager: Any = self.parent
        return SocketRelay(manager.kernel_id, self.session)

    @override
    def connect_shell(self, identity: bytes | None = None) -> zmq.asyncio.Socket:
        return self._relay.connect("shell")

    @override
    def connect_iopub(self, identity: bytes | None = None) -> zmq.asyncio.Socket:
        return self._relay.connect("iopub")

    @override
    def connect_stdin(self, identity: bytes | None = None) -> zmq.asyncio.Socket:
        return self._relay.connect("stdin")

    @override
    def connect_control(self, identity: bytes | None = None) -> zmq.asyncio.Socket:
        return self._relay.connect("control")

    @override
    def start_channels(self, shell: bool = True, iopub: bool = True, stdin: bool = True, hb: bool = True, control: bool = True) -> None:
        """There is no heartbeat, because the client asks its manager whether the kernel is alive."""
        super().start_channels(shell=shell, iopub=iopub, stdin=stdin, hb=False, control=control)

    @override
    def stop_channels(self) -> None:
        super().stop_channels()
        self._relay.close()
