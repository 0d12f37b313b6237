"""Starts and reaps child processes. Orphans are adopted, so that the watchdog finds all user processes below the supervisor."""

import asyncio
import ctypes
import os
import signal
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from regent_jupyter.container.secrets import secret_environment
from regent_jupyter.container.settings import timezone_environment

PR_SET_CHILD_SUBREAPER = 36
EGRESS_ENVIRONMENT = Path("/etc/regent/egress.env")


class Child:
    """Leads its own session. `exited` resolves to the exit code, or to the negated signal."""

    def __init__(self, process: subprocess.Popen[Any]) -> None:
        self.process = process
        self.pid = process.pid
        self.exited: asyncio.Future[int] = asyncio.get_running_loop().create_future()

    def signal(self, number: int) -> None:
        if not self.exited.done():
            with suppress(OSError):
                os.killpg(self.pid, number)


class Children:
    def __init__(self) -> None:
        self._children: dict[int, Child] = {}
        self._starting = 0
        # A child can exit before the thread that started it has returned its id.
        self._unclaimed: dict[int, int] = {}
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        asyncio.get_running_loop().add_signal_handler(signal.SIGCHLD, self._reap)

    @property
    def pids(self) -> list[int]:
        """The running children, without the adopted ones."""
        return list(self._children)

    async def start(self, command: list[str], start_new_session: bool = True, **options: Any) -> Child:
        """Takes the options of Popen. Uses a thread, because the share may hang."""
        self._starting += 1
        try:
            child = Child(await asyncio.to_thread(lambda: subprocess.Popen(command, start_new_session=start_new_session, **options)))
            self._children[child.pid] = child
            if child.pid in self._unclaimed:
                self._finish(child.pid, self._unclaimed.pop(child.pid))
            return child
        finally:
            self._starting -= 1
            if not self._starting:
                self._unclaimed.clear()

    def _reap(self) -> None:
        with suppress(ChildProcessError):
            while (found := os.waitpid(-1, os.WNOHANG))[0]:
                self._finish(found[0], os.waitstatus_to_exitcode(found[1]))

    def _finish(self, pid: int, code: int) -> None:
        if child := self._children.pop(pid, None):
            child.process.returncode = code
            child.exited.set_result(code)
        elif self._starting:
            self._unclaimed[pid] = code


def environment(additions: dict[str, str]) -> dict[str, str]:
    egress: dict[str, str] = {}
    with suppress(OSError):
        egress = dict(line.split("=", 1) for line in EGRESS_ENVIRONMENT.read_text().splitlines() if "=" in line)
    return {**secret_environment(), **os.environ, **egress, **timezone_environment(), **additions}


def existing_folder(path: str) -> str:
    """Returns the folder, or its nearest existing parent. A folder may be deleted before its kernel restarts."""
    while not os.path.isdir(path) and path != os.path.dirname(path):
        path = os.path.dirname(path)
    return path
