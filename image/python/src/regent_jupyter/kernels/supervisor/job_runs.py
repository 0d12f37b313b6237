"""The runs of jobs in this container. They are children of the supervisor, so the kernel lease fences them as it does kernels."""

import asyncio
import json
import signal
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from tempfile import TemporaryFile
from typing import Any

import psutil

from regent_checkpoint.memory import available_bytes
from regent_jupyter.container.tasks import spawn
from regent_jupyter.jobs import files

from ..link import Json
from ..user_python import EXPENDABLE
from .children import Child, Children, environment

RUNNER = [EXPENDABLE, sys.executable, "-P", "-m", "regent_jupyter.jobs.runner"]
# Marks every process of a run. The service's `finish` script kills those of a dead supervisor.
KEY_VARIABLE = "REGENT_JOB_KEY"
LEASE_TIMEOUT_S = 20
# Time for a stopped runner to save its result.
STOP_GRACE_S = 10
SETTLE_WAIT_S = 0.5
REMEMBERED_RUNS = 1000
MAX_REASON = 300
# Kernels already have the highest `oom_score_adj`, so Linux would kill the largest process. Runs are killed before it has to choose.
RESERVE_BYTES = 48 << 20
FASTEST_ALLOCATION_BYTES_PER_S = 4 << 30

# A hanging share must not occupy the threads that start kernels.
_threads = ThreadPoolExecutor(4)


def on_share[T](work: Callable[..., T], *arguments: Any) -> Awaitable[T]:
    return asyncio.get_running_loop().run_in_executor(_threads, work, *arguments)


def _kill_orphans(key: str) -> None:
    """Kills the processes that a killed runner has left, which the supervisor has adopted."""
    killed: set[psutil.Process] = set()
    # A scan misses the children of a process that is reaped meanwhile, such as the kernel, so two in a row must find nothing new.
    empty_scans = 0
    while empty_scans < 2:
        empty_scans += 1
        for process in set(psutil.Process().children(recursive=True)) - killed:
            with suppress(psutil.Error):
                if process.environ().get(KEY_VARIABLE) == key:
                    process.kill()
                    killed.add(process)
                    empty_scans = 0


@dataclass
class Run:
    # None for a run that is only being settled here.
    order: Json | None
    task: asyncio.Task[None] | None = None
    child: Child | None = None
    # The status and the reason, once the run has been told to stop.
    stop: tuple[str, str] | None = None
    outcome: Json | None = None

    def kill(self) -> None:
        if self.child and not self.child.exited.done():
            with suppress(psutil.Error):
                for process in psutil.Process(self.child.pid).children(recursive=True):
                    with suppress(psutil.Error):
                        process.kill()
            self.child.signal(signal.SIGKILL)

    def interrupt(self, status: str, reason: str) -> None:
        if self.stop is None:
            self.stop = status, reason
            if self.child:
                self.child.signal(signal.SIGUSR1 if status == "cancelled" else signal.SIGUSR2)
            asyncio.get_running_loop().call_later(STOP_GRACE_S, self.kill)


class JobRuns:
    def __init__(self, children: Children, await_lease: Callable[[], Awaitable[None]], on_change: Callable[[], None]) -> None:
        self._children, self._await_lease, self._on_change = children, await_lease, on_change
        self._runs: dict[str, Run] = {}
        self._guard: asyncio.Task[None] | None = None
        # The runs that have a process or are about to, oldest first.
        self.active: dict[str, Run] = {}

    def start(self, order: Json) -> None:
        """Starts a run, unless its key has been seen before, even if only by `report`."""
        key = order["key"]
        if key not in self._runs:
            self.active[key] = run = Run(order)
            self._track(key, run, self._run(run, order))
            self._on_change()
            if self._guard is None or self._guard.done():
                self._guard = spawn(self._guard_memory())

    async def report(self, keys: list[str], cancelled: list[str]) -> Json:
        """
        Cancels the `cancelled` runs, and returns the status of each run in `keys`, including those that did not start here. The daemon asks
        for another container's run only once that container is fenced.
        """
        for key in keys:
            if key not in self._runs:
                run = Run(None)
                self._track(key, run, self._settle(run, key))
        for key in self.active.keys() & cancelled:
            self.active[key].interrupt("cancelled", "it was cancelled")
        runs = {key: self._runs[key] for key in keys if key in self._runs}
        if settling := [run.task for run in runs.values() if run.order is None and run.task]:
            await asyncio.wait(settling, timeout=SETTLE_WAIT_S)
        return {key: run.outcome or {"status": "running"} for key, run in runs.items() if run.outcome or run.child}

    async def check(self, order: Json) -> Json:
        run = Run(order)
        try:
            return await self._execute(run, order, ["check"], {})
        finally:
            run.kill()

    def _track(self, key: str, run: Run, work: Coroutine[Any, Any, None]) -> None:
        async def track() -> None:
            try:
                # If the share fails, the next `report` settles the run.
                with suppress(OSError):
                    await work
            finally:
                if run.outcome is None:
                    del self._runs[key]
                if self.active.pop(key, None):
                    self._on_change()

        for old in [each for each, ended in self._runs.items() if ended.outcome][:-REMEMBERED_RUNS]:
            del self._runs[old]
        self._runs[key] = run
        run.task = spawn(track())

    async def _settle(self, run: Run, key: str) -> None:
        run.outcome = await on_share(files.settle, key)

    async def _run(self, run: Run, order: Json) -> None:
        key = order["key"]
        await asyncio.wait_for(self._await_lease(), LEASE_TIMEOUT_S)
        if not await on_share(files.claim, key):
            return
        # The claim can take long, and a container that has been fenced meanwhile must start nothing.
        await asyncio.wait_for(self._await_lease(), LEASE_TIMEOUT_S)
        started_ms, timeout_s = time.time_ns() // 10**6, order["timeoutMs"] / 1000
        timer = asyncio.get_running_loop().call_later(timeout_s, run.interrupt, "failed", f"it exceeded its timeout of {timeout_s:.0f} s")
        variables = {"REGENT_JOB": order["job"], "REGENT_JOB_RUN": str(order["number"]), "REGENT_JOB_DUE": order["due"]}
        report = await self._execute(run, order, [], variables | {KEY_VARIABLE: key})
        timer.cancel()
        await asyncio.to_thread(_kill_orphans, key)
        stop = None if report.get("hasEndedItself") else run.stop
        status, reason = ("succeeded", "") if report["error"] is None else stop or ("failed", report["error"])
        reason = f"cell {report['cell']}: {reason}" if report.get("cell") else reason
        has_result = False
        with suppress(OSError):
            has_result = await on_share(files.has_result, order["result"])
        times = {"startedMs": started_ms, "endedMs": time.time_ns() // 10**6}
        remarks = {"warnings": report["warnings"]} if "warnings" in report else {}
        run.outcome = {"status": status, "reason": reason[:MAX_REASON], "hasResult": has_result, **times, **remarks}
        # The daemon may be down until after this container has died.
        await on_share(files.create, f"runs/{key}.outcome", run.outcome)

    async def _execute(self, run: Run, order: Json, arguments: list[str], variables: dict[str, str]) -> Json:
        with TemporaryFile("w+") as stdin, TemporaryFile("w+") as stdout:
            json.dump(order, stdin)
            stdin.seek(0)
            try:
                run.child = await self._children.start([*RUNNER, *arguments], env=environment(variables), stdin=stdin, stdout=stdout)
            except OSError as error:
                return {"error": f"cannot start a process: {error.strerror}"}
            self._on_change()
            if run.stop:
                run.kill()
            code = await asyncio.shield(run.child.exited)
            stdout.seek(0)
            with suppress(ValueError):
                return json.load(stdout)
        return {"error": "it was killed, perhaps for lack of memory" if code == -signal.SIGKILL else f"its runner exited with {code}"}

    async def _guard_memory(self) -> None:
        while self.active:
            spare = available_bytes() - RESERVE_BYTES
            living = [(run, run.child) for run in self.active.values() if run.child and not run.child.exited.done()]
            if spare < 0 and living:
                newest, child = living[-1]
                newest.stop = newest.stop or ("failed", "it was killed because its container ran out of memory")
                newest.kill()
                await asyncio.wait([child.exited], timeout=1)
            await asyncio.sleep(max(0.01, min(0.5, spare / FASTEST_ALLOCATION_BYTES_PER_S)))
