"""How much memory is left before the OOM killer acts."""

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
            available = min(available, int(limit.read_text()) - _sum(limit.with_name("memory.stat"), fields))
    return available


def own_bytes() -> int:
    return _sum(Path("/proc/self/status"), ("RssAnon:",)) << 10


def _sum(path: Path, fields: tuple[str, ...]) -> int:
    return sum(int(words[1]) for words in map(str.split, path.read_text().splitlines()) if words[0] in fields)
