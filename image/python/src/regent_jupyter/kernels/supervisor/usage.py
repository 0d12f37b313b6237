"""The resources that this container's kernels and terminals use, with everything that they have started."""

from contextlib import suppress
from typing import Any

import psutil

from ..link import Json


class UsageMeter:
    def __init__(self) -> None:
        # psutil measures a process's CPU time since the previous call on the same object.
        self._processes: dict[psutil.Process, Any] = {}

    def measure(self) -> Json:
        """Returns `rss` and `pss` in bytes, and `cpu_percent` since the last call. Reading a large process's memory takes a while."""
        children: list[Any] = psutil.Process().children(recursive=True)
        self._processes = {child: self._processes.get(child, child) for child in children}
        usage: Json = {"rss": 0, "pss": 0, "cpu_percent": 0.0}
        for process in self._processes.values():
            with suppress(psutil.Error):
                memory = process.memory_full_info()
                usage["rss"] += memory.rss
                usage["pss"] += memory.pss
                usage["cpu_percent"] += process.cpu_percent()
        return usage
