"""
Which kernel or terminal runs in which container. An id starts again in another container only if its own has left the daemon's roster, or
its supervisor reports that it does not have it. A container that does not answer keeps its ids.
"""

import asyncio
import socket
from collections import Counter
from collections.abc import Callable, Sequence

from regent_jupyter.container.tasks import Changes, spawn

from ..link import Json
from . import open_list, placement
from .host import Host

# How long serving waits for the share, and then for the supervisors. What arrives later is adopted then.
READ_TIMEOUT_S, HOSTS_TIMEOUT_S = 1, 0.3
# A share that hangs or is full must not prevent a start.
RECORD_TIMEOUT_S = 1
START_TIMEOUT_S = 60
# How long after a start of the cluster its spread kernels wait for the followers.
FOLLOWERS_TIMEOUT_S = 20


class Registry:
    def __init__(self) -> None:
        self.records: dict[str, Json] = {}
        self.changes = Changes()
        # Called with each record that this Jupyter did not create, and after every change of a state.
        self.on_adopt: Callable[[Json], None] = lambda _: None
        self.on_change: Callable[[], None] = lambda: None
        self._own = socket.gethostname()
        self._hosts: dict[str, Host] = {}
        self._initial_hosts: list[Host] = []
        self._epoch: list[int] | None = None
        self._version: list[int] = []
        self._spreads = False
        self._starting: set[str] = set()
        self._opening: asyncio.Task[None] | None = None
        self._reading: asyncio.Task[None] | None = None
        self._followers: asyncio.Task[object] | None = None
        self._is_open = False
        self._list: open_list.OpenList | None = None

    @property
    def hosts(self) -> list[Host]:
        return list(self._hosts.values())

    @property
    def has_roster(self) -> bool:
        return self._epoch is not None

    async def open(self, roster: Json | None, root: str) -> None:
        """Adopts what earlier servers have left. Without a roster, this server manages only its own container."""
        if self._opening is None:
            self._epoch = roster["version"] if roster else None
            self._own = roster["self"] if roster else self._own
            self._hosts[self._own] = Host(self._own, None, self._hello, self._on_host_change)
            self._opening = spawn(self._open(root))
        if roster:
            self.set_roster(roster)
        self._initial_hosts = list(self._hosts.values())
        await asyncio.shield(self._opening)

    def set_roster(self, roster: Json) -> None:
        if self._opening is None or roster["version"] <= self._version:
            return
        self._version, self._spreads = roster["version"], roster["placement"] == "spread"
        self._epoch = self._epoch or self._version
        self._hosts[self._own].outlive_server()
        listed = {host["taskId"]: host for host in roster["hosts"]}
        for task_id in self._hosts.keys() - listed.keys() - {self._own}:
            self._hosts.pop(task_id).close()
        for task_id, host in listed.items():
            if task_id not in self._hosts:
                self._hosts[task_id] = Host(task_id, host["address"], self._hello, self._on_host_change)
            self._hosts[task_id].accepts = host["accepts"]
        self._notify()

    def state(self, hosted_id: str) -> Json | None:
        host = self._host_of(hosted_id)
        return (host.states or {}).get(hosted_id) if host else None

    def is_lost(self, hosted_id: str) -> bool:
        # The list on the share may be out of date, so every supervisor first gets the chance to claim the id.
        if hosted_id in self._starting or any(not host.was_tried and host.task_id in self._hosts for host in self._initial_hosts):
            return False
        host = self._host_of(hosted_id)
        return host is None or (host.is_connected and host.states is not None and hosted_id not in host.states)

    async def start(self, record: Json, request: Json) -> None:
        """Starts a process for a new, exited or lost id. Raises RefusedError or TimeoutError."""
        hosted_id = record["id"]
        is_new = hosted_id not in self.records
        needs_host = is_new or self.is_lost(hosted_id)
        record["host"] = None if is_new else self.records[hosted_id]["host"]
        self.records[hosted_id] = record
        self._starting.add(hosted_id)
        try:
            async with asyncio.timeout(START_TIMEOUT_S):
                while True:
                    if needs_host:
                        await self._place(record)
                    recording = self._update_list()
                    if record["host"] != self._own:
                        await asyncio.wait([recording], timeout=RECORD_TIMEOUT_S)
                    if await self.call(hosted_id, "start", {"record": record, **request}) or hosted_id not in self.records:
                        break
                    needs_host = True
            await asyncio.wait([recording], timeout=RECORD_TIMEOUT_S)
        except Exception:
            if is_new:
                self.remove(hosted_id)
            raise
        finally:
            self._starting.discard(hosted_id)
            self._notify()

    async def call(self, hosted_id: str, method: str, request: Json, parts: Sequence[bytes] = ()) -> bool:
        """Retries until the id's supervisor has answered. Returns False if its container is gone."""
        while host := self._host_of(hosted_id):
            try:
                await host.call(method, {"id": hosted_id, **request}, parts)
                return True
            except ConnectionError:
                while not host.is_connected and self._host_of(hosted_id) is host:
                    await self.changes.next()
        return False

    async def ask(self, hosted_id: str, method: str, request: Json) -> Json | None:
        """Makes one attempt, and returns the supervisor's result. Raises ConnectionError."""
        if (host := self._host_of(hosted_id)) is None:
            raise ConnectionError(f"{hosted_id} has no container")
        return (await host.call(method, {"id": hosted_id, **request}))["result"]

    async def describe(self, hosted_id: str, fields: Json) -> None:
        record = self.records.get(hosted_id)
        if record is not None and record | fields != record:
            record.update(fields)
            await asyncio.wait([self._update_list(), spawn(self.call(hosted_id, "describe", {"record": record}))], timeout=RECORD_TIMEOUT_S)

    def remove(self, hosted_id: str) -> asyncio.Task[None]:
        """Kills the process, if any, and forgets the id. The task ends when the share has the change."""
        if host := self._host_of(hosted_id):
            host.discard(hosted_id)
        self.records.pop(hosted_id, None)
        self.changes.notify()
        return self._update_list()

    async def until_listed(self, timeout_s: float) -> bool:
        """Whether the records of earlier servers have been adopted, or this Jupyter does not serve."""
        if self._reading and not self._reading.done():
            await asyncio.wait([self._reading], timeout=timeout_s)
        return self._reading is None or self._reading.done()

    async def until_reachable(self, hosted_id: str) -> Host:
        def is_reachable() -> bool:
            host = self._host_of(hosted_id)
            return host is not None and host.is_connected and self.state(hosted_id) is not None

        await self._until(lambda: is_reachable() or hosted_id not in self.records)
        if host := self._host_of(hosted_id):
            return host
        raise ConnectionError(f"{hosted_id} was shut down")

    async def _open(self, root: str) -> None:
        self._reading = reading = spawn(self._read_list(root))
        self._list = open_list.OpenList(lambda: list(self.records.values()), reading)
        answers = spawn(self._until(lambda: all(host.was_tried for host in self._hosts.values())))
        await asyncio.gather(asyncio.wait([reading], timeout=READ_TIMEOUT_S), asyncio.wait([answers], timeout=HOSTS_TIMEOUT_S))
        self._is_open = True
        # The cluster has restarted. Its leader is ready first, but lacks the memory for the variables of all containers.
        former_hosts = self._counts().keys()
        if self._spreads and len(former_hosts) > 1 and former_hosts.isdisjoint(self._hosts):
            are_ready = self._until(lambda: all(host.accepts and host.is_connected for host in self._hosts.values()))
            self._followers = spawn(asyncio.wait([spawn(are_ready)], timeout=FOLLOWERS_TIMEOUT_S))
        for record in list(self.records.values()):
            self.on_adopt(record)
        self._update_list()
        self._notify()

    async def _read_list(self, root: str) -> None:
        for record in await open_list.read(root):
            if record["id"] not in self.records:
                self._adopt(record)
        self._notify()

    def _adopt(self, record: Json) -> None:
        self.records[record["id"]] = record
        if self._is_open:
            self.on_adopt(record)

    def _on_host_change(self, host: Host, ids: list[str]) -> None:
        for hosted_id in ids:
            record = self.records.get(hosted_id)
            is_elsewhere = record is not None and record["host"] != host.task_id
            if is_elsewhere and (hosted_id in self._starting or self.state(hosted_id) is not None):
                host.discard(hosted_id)
            elif record is None or not self._is_open:
                self._adopt((host.states or {})[hosted_id]["record"] | {"host": host.task_id})
            elif is_elsewhere:
                record["host"] = host.task_id
            if self._is_open and (record is None or is_elsewhere):
                self._update_list()
        self._notify()

    async def _place(self, record: Json) -> None:
        spreads = self._spreads and record["kind"] == "kernel"
        if spreads and self._followers and record["host"] is not None:
            await asyncio.shield(self._followers)
        host = await placement.choose(self._hosts[self._own], list(self._hosts.values()), spreads, self._counts)
        record["host"] = host.task_id

    def _counts(self) -> Counter[str | None]:
        return Counter(record["host"] for record in self.records.values() if record["kind"] == "kernel")

    def _host_of(self, hosted_id: str) -> Host | None:
        return self._hosts.get(self.records.get(hosted_id, {}).get("host", ""))

    def _hello(self) -> Json:
        return {"epoch": self._epoch, "endsWithServer": self._epoch is None}

    def _update_list(self) -> asyncio.Task[None]:
        if self._list is None:
            raise RuntimeError("this Jupyter does not serve")
        return self._list.update()

    def _notify(self) -> None:
        self.changes.notify()
        if self._is_open:
            self.on_change()

    async def _until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            await self.changes.next()


# The server has one. Jupyter constructs its managers by class name, so they cannot be handed it.
registry = Registry()
