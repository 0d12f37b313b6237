"""Answers Jupyter and the daemon. The first message of a link names its purpose."""

import asyncio
import logging
from contextlib import closing, suppress

import regent_sessions
from regent_checkpoint.memory import available_bytes
from regent_jupyter.container.tasks import spawn
from regent_jupyter.dashboards.tunnel import serve_port

from ..link import Json, Link
from ..share_probe import storage_state
from .disk_guard import DiskGuard
from .job_service import JobService
from .kernel import Kernel
from .saving import FLUSH_TIMEOUT_S, save_all
from .table import Table
from .usage import UsageMeter

log = logging.getLogger("kernels")


class Service:
    def __init__(self) -> None:
        self._table = Table(self._report)
        self.jobs = JobService(self._table.runs)
        self.disk_guard = DiskGuard(self._table)
        self._meter = UsageMeter()
        self._epoch: list[int] = []
        self._manager: Link | None = None
        self._links: set[Link] = set()

    async def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(Link(reader, writer)) as link, suppress(OSError):
            request, _ = await link.receive()
            match request["purpose"]:
                case "manage" | "attach" | "port":
                    await self._serve_jupyter(link, request)
                case "spare":
                    await self._keep_spare(link)
                case "list":
                    link.send(self._table.work())
                case "save":
                    extra_s, may_wait = request.get("extraS", 0), request.get("mayWait", False)
                    link.send(await save_all(self._table.kernels, request["timeoutS"], extra_s, may_wait))
                case "end":
                    self._end_all()
                    link.send(self._table.listing())

    async def _serve_jupyter(self, link: Link, request: Json) -> None:
        # A Jupyter without a roster has no epoch. It only manages its own container.
        epoch = request["epoch"] or self._epoch
        if epoch < self._epoch:
            link.send({"error": "a newer Jupyter has taken over"})
            return
        if epoch > self._epoch:
            self._epoch = epoch
            for older in self._links:
                older.close()
        self._links.add(link)
        try:
            if request["purpose"] == "manage":
                await self._manage(link, request["endsWithServer"])
            elif request["purpose"] == "port":
                await serve_port(link, request["port"])
            elif hosted := self._table.hosted.get(request["id"]):
                await hosted.serve(link, request)
        finally:
            self._links.discard(link)

    async def _manage(self, link: Link, ends_with_server: bool) -> None:
        if self._manager:
            self._manager.close()
        self._manager = link
        link.send({"states": {hosted.id: hosted.state() for hosted in self._table.hosted.values()}})
        try:
            while True:
                call, parts = await link.receive()
                if call["method"] == "outlive":
                    ends_with_server = False
                else:
                    spawn(self._answer(link, call, parts))
        finally:
            if self._manager is link:
                self._manager = None
                if ends_with_server:
                    self._end_all()

    async def _answer(self, link: Link, call: Json, parts: list[bytes]) -> None:
        try:
            # The next Jupyter may have read the states since this call arrived.
            result = await self._call(call, parts) if link is self._manager else None
            link.send({"call": call["call"], "result": result})
        except Exception as error:
            log.warning("%s failed: %s", call["method"], error)
            link.send({"call": call["call"], "error": str(error)})

    async def _call(self, call: Json, parts: list[bytes]) -> int | str | Json | None:
        hosted = self._table.hosted.get(call.get("id", ""))
        match call["method"]:
            case "freeBytes":
                return available_bytes()
            case "storage":
                return await storage_state()
            case "usage":
                return await asyncio.to_thread(self._meter.measure)
            case "start":
                await self._table.start(call)
            case "remove":
                if isinstance(hosted, Kernel):
                    hosted.leave_runs_to_pages()
                self._table.remove(call["id"])
            case "isWorking" if isinstance(hosted, Kernel):
                return hosted.is_working
            case "signal" if hosted:
                hosted.signal(call["signal"])
            case "control" if isinstance(hosted, Kernel):
                hosted.control(parts)
            case "journal" if isinstance(hosted, Kernel):
                hosted.journal.set_stored(call["stored"])
                hosted.journal.forget(call["dropped"])
                for run_id, mark in call.get("cleared", {}).items():
                    hosted.journal.clear(run_id, mark)
                if hosted.flusher.has_erasures and not call.get("canWait"):
                    await asyncio.wait([hosted.flusher.flush()], timeout=FLUSH_TIMEOUT_S)
                return hosted.journal.runs.update_since(call["since"])
            case "answer" if isinstance(hosted, Kernel):
                hosted.answer(call["run"], call["prompt"], call["value"])
            case "describe" if hosted:
                hosted.record = call["record"]
                hosted.changed()
        return None

    async def _keep_spare(self, link: Link) -> None:
        self._table.launcher.wish_for_spare(+1)
        try:
            await link.receive()
        finally:
            self._table.launcher.wish_for_spare(-1)

    def _report(self, hosted_id: str, state: Json | None) -> None:
        if self._manager:
            self._manager.send({"id": hosted_id, "state": state})

    def _end_all(self) -> None:
        leaders = {hosted.child.pid for hosted in self._table.hosted.values() if hosted.child and not hosted.child.exited.done()}
        for kernel in self._table.kernels:
            kernel.journal.mark_lost()
        for hosted_id in list(self._table.hosted):
            self._table.remove(hosted_id)
        regent_sessions.end(leaders)
