"""Starts and stops helper processes without running any fork handler."""

import os
import posix
import signal
import sys
from contextlib import suppress

from .threads import start_thread


def spawn_python(arguments: list[str], stdout: int) -> int:
    """Returns the process id. An interrupt of the kernel's process group does not reach the process."""
    files = [(os.POSIX_SPAWN_DUP2, stdout, 1), *((os.POSIX_SPAWN_OPEN, number, os.devnull, os.O_RDWR, 0) for number in (0, 2))]
    # A planned change does not wait for a process with this mark.
    environment = {**os.environ, "REGENT_OWN_COMMAND": "1"}
    # The debugger replaces os.posix_spawn with one whose child waits for a client.
    return posix.posix_spawn(sys.executable, [sys.executable, *arguments], environment, file_actions=files, setsigmask=[signal.SIGINT])


def kill(pid: int) -> None:
    """Kills a child, unless the notebook's own code has reaped it. A large process exits slowly, so another thread reaps it."""
    with suppress(ChildProcessError, ProcessLookupError, RuntimeError):
        if os.waitpid(pid, os.WNOHANG)[0] == 0:
            os.kill(pid, signal.SIGKILL)
            start_thread("regent-reaper", _reap, pid)


def _reap(pid: int) -> None:
    with suppress(ChildProcessError):
        os.waitpid(pid, 0)
