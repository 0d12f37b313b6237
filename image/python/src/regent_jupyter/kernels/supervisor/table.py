"""The kernels and terminals of this container, and the files through which the watchdog and the daemon learn of them."""

import asyncio
import json
import os
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

from regent_jupyter.lease.kernels import LEASE_SOCKET, SESSIONS

from ..link import Json
from .children import Children
from .hosted import Hosted
from .job_runs import JobRuns
from .kernel import Kernel
from .launcher import Launcher
from .terminal import Terminal

LISTING = Path("/run/regent/kernels/state.json")
LISTING_DELAY_S = 0.5
LEASE_TIMEOUT_S, LEASE_RETRY_S = 20, 0.05
FAILED_TO_START = 127


def _replace(path: Path, text: str) -> None:
    staged = path.with_suffix(".new")
    staged.write_text(text)
    os.replace(staged, path)


def _describe(kernel: Kernel, is_busy: bool) -> Json:
    return {"id": kernel.id, "notebook": next((session[1] for session in kernel.record["sessions"]), None), "busy": is_busy}


async def _await_lease() -> None:
    while True:
        with suppress(OSError):
            reader, writer = await asyncio.open_unix_connection(LEASE_SOCKET)
            with closing(writer):
                if await reader.read(1):
                    return
        await asyncio.sleep(LEASE_RETRY_S)


class Table:
    def __init__(self, on_change: Callable[[str, Json | None], None]) -> None:
        """`on_change` gets an id and its state, or None once it is removed."""
        self.hosted: dict[str, Hosted] = {}
        self._on_change = on_change
        self._children = Children()
        self.launcher = Launcher(self._children)
        self.runs = JobRuns(self._children, _await_lease, self._write_files)
        self._sessions = self._listing = ""
        self._is_listing_due = False
        self._write_listing()

    @property
    def kernels(self) -> list[Kernel]:
        return [hosted for hosted in self.hosted.values() if isinstance(hosted, Kernel)]

    def listing(self) -> Json:
        return {"kernels": [*(_describe(kernel, kernel.activity == "busy") for kernel in self.kernels), *self._runs()]}

    def work(self) -> Json:
        """What a planned removal of this container waits for, and the children by which programs.py finds the rest."""
        kernels = [_describe(kernel, kernel.is_busy) | ({"isUnsavable": True} if kernel.is_unsavable else {}) for kernel in self.kernels]
        idle = {one.child.pid: _describe(one, False)["notebook"] or one.id for one in self.kernels if one.child and not one.is_busy}
        terminals = [one for one in self.hosted.values() if isinstance(one, Terminal)]
        places = idle | {one.child.pid: f"terminal {one.record['name']}" for one in terminals if one.child}
        children = [(pid, places.get(pid)) for pid in self._children.pids]
        return {"kernels": [*kernels, *self._runs()], "pid": os.getpid(), "children": children, "idleKernels": list(idle)}

    def _runs(self) -> list[Json]:
        """A run counts as a busy kernel."""
        return [{"id": key, "notebook": run.order and f"job {run.order['job']}", "busy": True} for key, run in self.runs.active.items()]

    async def start(self, request: Json) -> None:
        """Starts a process, unless its id already has one."""
        record = request["record"]
        hosted = self.hosted.get(record["id"])
        if hosted is None:
            hosted = self.hosted[record["id"]] = self._create(record)
        elif hosted.exit_code is None:
            return
        hosted.record, hosted.exit_code = record, None
        try:
            self._changed(hosted)
            async with asyncio.timeout(LEASE_TIMEOUT_S):
                await _await_lease()
            await hosted.start(request)
        except TimeoutError:
            hosted.exit_code = FAILED_TO_START
            raise OSError("cannot start a process: this container has no contact with an etcd majority") from None
        except Exception:
            hosted.exit_code = FAILED_TO_START
            raise
        finally:
            if self.hosted.get(hosted.id) is hosted:
                hosted.changed()
            else:
                hosted.close()

    def remove(self, hosted_id: str) -> None:
        if hosted := self.hosted.pop(hosted_id, None):
            hosted.close()
        self._on_change(hosted_id, None)
        self._write_files()

    def _create(self, record: Json) -> Hosted:
        if record["kind"] == "kernel":
            return Kernel(record, self._changed, self.launcher)
        return Terminal(record, self._changed, self._children)

    def _changed(self, hosted: Hosted) -> None:
        self._on_change(hosted.id, hosted.state())
        self._write_files()

    def _write_files(self) -> None:
        if not self._is_listing_due:
            self._is_listing_due = True
            asyncio.get_running_loop().call_later(LISTING_DELAY_S, self._write_listing)
        # A process that is still starting has an empty line, so that the lease is renewed for it.
        children = [one.child for one in (*self.hosted.values(), *self.runs.active.values())]
        sessions = "".join(f"{child.pid if child and not child.exited.done() else ''}\n" for child in children)
        if sessions != self._sessions:
            _replace(SESSIONS, sessions)
            self._sessions = sessions

    def _write_listing(self) -> None:
        self._is_listing_due = False
        if (listing := json.dumps(self.listing()) + "\n") != self._listing:
            _replace(LISTING, listing)
            self._listing = listing
