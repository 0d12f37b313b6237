"""How much memory is left before the OOM killer acts."""

import re
from contextlib import suppress
from pathlib import Path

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
    """Reads a file without buffering, because a snapshot process polls these files beside the running cell."""
    with open(path, "rb", buffering=0) as file:
        return file.readall().decode("latin-1")
