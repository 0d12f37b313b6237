"""
What `KernelManager.client()` returns. Server extensions such as Voilà talk to a kernel through ZeroMQ sockets, but the kernel's own are on
the loopback of its container. The client therefore gets in-process sockets, whose other ends are relayed to the kernel's supervisor.
"""

import asyncio
import itertools
import sys
import uuid
from contextlib import suppress
from functools import cached_property
from typing import Any, override

import zmq
import zmq.asyncio
from jupyter_client.asynchronous.client import AsyncKernelClient
from jupyter_client.session import DELIM, Session
from traitlets import default

from regent_jupyter.container.tasks import spawn

from ..link import Json
from .attachment import Attachment, Input, ReplacedError
from .registry import registry
from .undelivered import kernel_errors

# Like a kernel's own socket, the relay drops broadcasts that a client leaves unread.
MOST_UNREAD_BROADCASTS = 100_000

_names_in_use: set[tuple[str, str]] = set()


class SocketRelay:
    """Runs until it is closed or the kernel is shut down, and follows a kernel that restarts in another container."""

    def __init__(self, kernel_id: str, session: Session) -> None:
        self._kernel_id = kernel_id
        self._session = session
        self._sockets: dict[str, zmq.asyncio.Socket] = {}
        # A supervisor remembers a limited number of clients. With a new name for each, an extension that polls would displace the pages.
        name = next(name for n in itertools.count() if (kernel_id, name := f"extension-{n}") not in _names_in_use)
        _names_in_use.add((kernel_id, name))
        self._request: Json = {"client": name, "owner": name, "stream": None, "position": sys.maxsize}
        self._attachment = Attachment(kernel_id, self._request)
        self._tasks = [spawn(self._stay_attached())]
        self._tasks[0].add_done_callback(lambda _: spawn(self._finish()))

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
        self._tasks.append(spawn(self._read(ours)))
        return theirs

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        for socket in self._sockets.values():
            socket.close()

    def take_inputs(self) -> None:
        """Moves what the client has sent from the sockets to the outbox."""
        for channel, socket in self._sockets.items():
            with suppress(zmq.Again):
                while not socket.closed:
                    # With this flag, the future is already done.
                    frames = asyncio.ensure_future(socket.recv_multipart(zmq.DONTWAIT)).result()
                    self._attachment.send(Input({"channel": channel}, frames[frames.index(DELIM) + 2 :]))

    async def _read(self, socket: zmq.asyncio.Socket) -> None:
        while True:
            await socket.poll()
            self.take_inputs()

    async def _stay_attached(self) -> None:
        while self._kernel_id in registry.records:
            try:
                while output := await self._attachment.receive():
                    header, parts = output
                    await self._deliver(header["channel"], parts)
                    self._attachment.acknowledge(header["position"])
            except ReplacedError:
                self._request.update(stream=None, position=sys.maxsize)
                await self._start_over(keeps_unsent=True)
                continue
            except OSError:
                pass
            await self._start_over(keeps_unsent=False)

    async def _start_over(self, keeps_unsent: bool) -> None:
        """Replaces the attachment, and answers its unconfirmed inputs with errors."""
        unconfirmed, self._attachment = self._attachment.close(), Attachment(self._kernel_id, self._request)
        failed: list[Input] = []
        for item in unconfirmed:
            (self._attachment.send if keeps_unsent and not item.was_sent else failed.append)(item)
        for channel, parts in kernel_errors(failed):
            await self._deliver(channel, parts)

    async def _deliver(self, channel: str, parts: list[bytes]) -> None:
        if socket := self._sockets.get(channel):
            with suppress(zmq.Again):
                await socket.send_multipart([DELIM, self._session.sign(parts[:4]), *parts], zmq.DONTWAIT)

    async def _finish(self) -> None:
        for task in self._tasks:
            task.cancel()
        await self._attachment.flush()
        self._attachment.close()
        _names_in_use.remove((self._kernel_id, self._request["client"]))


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
        self._relay.take_inputs()
        super().stop_channels()
        self._relay.close()
