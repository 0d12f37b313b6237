"""How much memory is left before the OOM killer acts. As a script, `memory.py PARENT BYTES` exits when less is left, or with its parent."""

import os
import re
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

POLL_S = 0.02
# More than a cell can allocate in one poll interval.
RESERVE_BYTES = 384 << 20
# For cgroups 2 and 1: the limit file, and the statistics that count memory which cannot be reclaimed.
# The script `limit` creates the child cgroup under the Mesos containerizer.
CGROUPS = (
    (Path("/sys/fs/cgroup/memory.max"), ("anon", "shmem", "pagetables")),
    (Path("/sys/fs/cgroup/memory/memory.limit_in_bytes"), ("total_rss", "total_shmem")),
    (Path("/sys/fs/cgroup/memory/regent/memory.limit_in_bytes"), ("total_rss", "total_shmem")),
)


def available_bytes() -> int:
    available = _sum(Path("/proc/meminfo"), ("MemAvailable:",)) << 10
    for limit, fields in CGROUPS:
        with suppress(OSError, ValueError):
            available = min(available, int(_read(limit)) - _sum(limit.with_name("memory.stat"), fields))
    return available


def floor_bytes() -> int:
    """Below this much available memory, a save that starts now releases what it holds."""
    return min(2 * RESERVE_BYTES, available_bytes()) // 3


def wait_until_low(floor: int, should_stop: Callable[[], bool]) -> bool:
    """Returns whether the memory ran low. Ample memory is measured less often."""
    at_least = 0
    while not should_stop():
        if at_least < RESERVE_BYTES and (at_least := available_bytes()) < floor:
            return True
        time.sleep(POLL_S)
        at_least -= RESERVE_BYTES
    return False


def limit_bytes() -> int | None:
    """Returns the container's memory limit, or None if it has none below the host's memory."""
    lowest = total = _sum(Path("/proc/meminfo"), ("MemTotal:",)) << 10
    for limit, _ in CGROUPS:
        with suppress(OSError, ValueError):
            lowest = min(lowest, int(_read(limit)))
    return lowest if lowest < total else None


def own_bytes() -> int:
    return _sum(Path("/proc/self/status"), ("RssAnon:",)) << 10


def _sum(path: Path, fields: tuple[str, ...]) -> int:
    return sum(map(int, re.findall(rf"\n(?:{'|'.join(fields)})\s+(\d+)", f"\n{_read(path)}")))


def _read(path: Path) -> str:
    """Reads a file without buffering, because a save polls these files beside the running cell."""
    with open(path, "rb", buffering=0) as file:
        return file.readall().decode("latin-1")


if __name__ == "__main__":
    wait_until_low(int(sys.argv[2]), lambda: os.getppid() != int(sys.argv[1]))
