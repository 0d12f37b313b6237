"""What kernels and terminals have in common: a process, its output, and the clients that read it."""

import time
import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from regent_jupyter.container.tasks import Changes, spawn

from ..link import Json, Link
from .backlog import Backlog, Entry
from .children import Child

# A client counts as present for this long after it disconnects, which covers a failover.
RECONNECT_S = 60
MOST_CLIENTS = 200


@dataclass
class Client:
    """One WebSocket, across its reconnections."""

    owner: str
    # The last entry known to have arrived, and the number of the last input that was taken.
    position: int
    received: int = 0
    link: Link | None = None
    left_at: float = 0
    size: tuple[int, int] | None = None
    # It is a page that can update the text of a widget without drawing the widget again.
    takes_widget_text: bool = False


class Hosted(ABC):
    replays_to_new_clients = False

    def __init__(self, record: Json, backlog: Backlog, on_change: Callable[["Hosted"], None]) -> None:
        # Jupyter's description. The next Jupyter gets it back.
        self.record = record
        self.id: str = record["id"]
        self.child: Child | None = None
        self.exit_code: int | None = None
        self.active_at = time.time()
        self.changes = Changes()
        self._on_change = on_change
        self._backlog = backlog
        # Positions are valid only in the stream that issued them.
        self._stream = uuid.uuid4().hex
        self._clients: dict[str, Client] = {}
        self._is_closed = False

    @abstractmethod
    async def start(self, request: Json) -> None: ...

    @abstractmethod
    def take(self, client: Client, header: Json, parts: list[bytes]) -> None:
        """Handles one input."""

    @abstractmethod
    def notify(self, text: str) -> None:
        """Tells the user why Regent has intervened."""

    @property
    def activity(self) -> str:
        return "idle"

    def greeting(self) -> Entry | None:
        return None

    def state(self) -> Json:
        return {"record": self.record, "exitCode": self.exit_code, "activity": self.activity, "activeAt": self.active_at}

    def changed(self) -> None:
        self.changes.notify()
        if not self._is_closed:
            self._on_change(self)

    def signal(self, number: int) -> None:
        if self.child:
            self.child.signal(number)

    def close(self) -> None:
        """Clients still get the remaining output."""
        self._is_closed = True
        self.changes.notify()

    def publish(self, entry: Entry) -> None:
        self._backlog.append(entry)
        self._trim()
        self.changes.notify()

    async def serve(self, link: Link, request: Json) -> None:
        """Exchanges messages with one client until its link closes or is replaced."""
        if request["stream"] not in (None, self._stream):
            link.send({"isReplaced": True})
            return
        is_new = request["client"] not in self._clients and request["stream"] is None
        client = self._admit(link, request)
        self.client_joined()
        link.send({"stream": self._stream, "position": client.position, "received": client.received, "last": self._backlog.last})
        if is_new and (greeting := self.greeting()):
            link.send({"channel": greeting.channel, "position": client.position, "received": 0}, greeting.parts)
        sending = spawn(self._send_output(link, client))
        try:
            while True:
                header, parts = await link.receive()
                if "acknowledged" in header:
                    client.position = max(client.position, header["acknowledged"])
                    self._trim()
                elif "isLeaving" in header:
                    return
                elif header["number"] > client.received:
                    client.received = header["number"]
                    self.take(client, header, parts)
        finally:
            sending.cancel()
            if client.link is link:
                client.link, client.left_at = None, time.monotonic()
                self.client_left()

    def client_joined(self) -> None:  # noqa: B027 (optional hook)
        pass

    def client_left(self) -> None:  # noqa: B027 (optional hook)
        pass

    def _admit(self, link: Link, request: Json) -> Client:
        start = self._backlog.dropped if self.replays_to_new_clients else self._backlog.last
        client = self._clients.pop(request["client"], None) or Client(request["owner"], start)
        if client.link:
            client.link.close()
        client.link, client.takes_widget_text = link, bool(request.get("takesWidgetText"))
        if request["position"] is not None:
            client.position = min(request["position"], self._backlog.last)
        self._clients[request["client"]] = client
        for name in [name for name, other in self._clients.items() if other.link is None][:-MOST_CLIENTS]:
            del self._clients[name]
        return client

    async def _send_output(self, link: Link, client: Client) -> None:
        position = client.position
        with suppress(OSError):
            while True:
                if found := self._backlog.after(position):
                    position, entry = found
                    if entry.owner in (None, client.owner):
                        link.send({"channel": entry.channel, "position": position, "received": client.received}, entry.parts)
                        await link.drain()
                elif self._is_closed:
                    link.send({"isClosed": True})
                    return
                else:
                    await self.changes.next()

    def _present_clients(self) -> list[Client]:
        since = time.monotonic() - RECONNECT_S
        return [client for client in self._clients.values() if client.link or client.left_at > since]

    def _trim(self) -> None:
        self._backlog.trim(min((client.position for client in self._present_clients()), default=self._backlog.last))
