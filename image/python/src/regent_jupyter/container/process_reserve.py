"""
Keeps a part of the container's process limit for etcd, sshd and Jupyter.

Idle threads occupy the reserve. When Linux refuses a fork, the user's programs are barred from forking, and the threads exit. Go retries
a refused thread for 0.2 s, so etcd survives the interval. A child cgroup is no option, because Docker mounts the cgroups read-only. Nor
is a fixed RLIMIT_NPROC, which counts the account's processes on the whole host.
"""

import os
import select
import signal
import threading
from contextlib import suppress
from pathlib import Path
from resource import RLIMIT_NPROC, prlimit

RESERVE = 128
# The user's programs may fork again once this many more would fit.
MARGIN = 16
POLL_S = 0.05
# While this exists, `expendable` starts no program.
IN_USE = Path("/run/regent/process-reserve/in-use")
# `as-notebook-service` runs Jupyter and the kernel supervisor this far below the other services.
JUPYTER_NICENESS = 5


def _niceness_above_jupyter(pid: int) -> int:
    """Positive for the user's programs, and negative for those that the daemon runs."""
    return os.getpriority(os.PRIO_PROCESS, pid) - os.getpriority(os.PRIO_PROCESS, 0) - JUPYTER_NICENESS


def _allow_forks(is_allowed: bool) -> list[int]:
    """Applies to this account's processes, and returns those that have changed. Jupyter's are never barred."""
    changed: list[int] = []
    for pid in {int(name) for name in os.listdir("/proc") if name.isdigit()} - {os.getpid()}:
        with suppress(OSError):
            soft, hard = prlimit(pid, RLIMIT_NPROC)
            if bool(soft) != is_allowed and (is_allowed or _niceness_above_jupyter(pid) != 0):
                prlimit(pid, RLIMIT_NPROC, (hard if is_allowed else 0, hard))
                changed.append(pid)
    return changed


def guard(cgroup: Path, limit: int) -> None:
    events = os.open(cgroup / "pids.events", os.O_RDONLY)
    counter = b""

    def is_fork_refused(timeout_s: float) -> bool:
        """On cgroup v1, Linux 6.11 and later count a refusal without a notification, so the counter decides."""
        nonlocal counter
        select.select([], [], [events], timeout_s)
        previous, counter = counter, os.pread(events, 64, 0)
        return counter != previous

    while True:
        while int((cgroup / "pids.current").read_text()) + RESERVE + MARGIN > limit:
            # A child that was being born while its parent was barred is not, and may fill the reserve.
            for pid in _allow_forks(False) if is_fork_refused(POLL_S) and IN_USE.exists() else []:
                with suppress(OSError):
                    if _niceness_above_jupyter(pid) > 0:
                        os.kill(pid, signal.SIGKILL)
                        print(f"killed process {pid}, which appeared while the reserve was full", flush=True)
        is_fork_refused(0)
        released = threading.Event()
        # Such a child may also take the room first.
        with suppress(RuntimeError):
            for _ in range(RESERVE):
                threading.Thread(target=released.wait, daemon=True).start()
            IN_USE.unlink(missing_ok=True)
            _allow_forks(True)
            while not is_fork_refused(POLL_S):
                pass
        IN_USE.touch()
        _allow_forks(False)
        is_fork_refused(0)
        released.set()
        print(f"the container has reached its limit of {limit} processes and threads", flush=True)


def main() -> None:
    for cgroup in (Path("/sys/fs/cgroup/pids"), Path("/sys/fs/cgroup")):
        if (cgroup / "pids.max").exists() and (limit := (cgroup / "pids.max").read_text().strip()).isdigit():
            guard(cgroup, int(limit))
    signal.pause()


if __name__ == "__main__":
    main()
