"""Reports a killed kernel to the daemon, and explains to the user if memory was the cause."""

import json
import math
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import ClassVar

from regent_checkpoint.memory import limit_bytes
from regent_jupyter.container.hostnames import name_option
from regent_jupyter.container.share import NOTEBOOK_DIR

REPORTS = "/run/regent/jupyter/events.jsonl"
ROOT = "/mnt/regent/share/notebooks/"
# For cgroups 2 and 1. Version 1 does not count a kill in the parent of the cgroup that the script `limit` creates.
COUNTERS = (
    Path("/sys/fs/cgroup/memory.events"),
    Path("/sys/fs/cgroup/memory/regent/memory.oom_control"),
    Path("/sys/fs/cgroup/memory/memory.oom_control"),
)


def append_report(fields: dict[str, object]) -> None:
    at = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    with suppress(OSError), open(REPORTS, "a") as reports:
        reports.write(json.dumps({**fields, "at": at}) + "\n")


def _oom_kills() -> int | None:
    for path in COUNTERS:
        with suppress(OSError, ValueError, KeyError):
            return int(dict(map(str.split, path.read_text().splitlines()))["oom_kill"])
    return None


def out_of_memory_message() -> str:
    """Names the container's memory limit, and the command that raises it."""
    if (limit := limit_bytes()) is None:
        return "The kernel was killed because the host ran out of memory."
    return (
        f"The kernel was killed because memory ran out. Its container is limited to {limit >> 20} MiB, shared by all its kernels. "
        f"Use less memory, or raise the limit with `./regent apply --mem {math.ceil(2 * limit / 2**30)}G{name_option()}` "
        "(on servers, raise `mem` in the cluster file and deploy)."
    )


class KillReport:
    """Create it when the process starts."""

    # The counter covers the whole container, and each of its kills explains one kernel.
    _explained: ClassVar[int] = 0

    def __init__(self, notebook: str) -> None:
        self._notebook = notebook.removeprefix(ROOT).removeprefix(f"{NOTEBOOK_DIR}/")
        self._kills_before = _oom_kills()
        self._is_wanted = False

    def cancel(self) -> None:
        self._is_wanted = True

    def write(self) -> bool:
        """Reports the kill, unless it was requested. Returns whether memory is known to be the cause."""
        if self._is_wanted:
            return False
        kills, is_out_of_memory = _oom_kills(), None
        if kills is not None and self._kills_before is not None:
            explained = max(KillReport._explained, self._kills_before)
            if is_out_of_memory := kills > explained:
                KillReport._explained = explained + 1
        append_report({"kernelOf": self._notebook, "outOfMemory": is_out_of_memory})
        return bool(is_out_of_memory)
