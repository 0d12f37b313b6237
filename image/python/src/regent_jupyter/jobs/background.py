"""
Waits for the work that a notebook's last cell has left running. The runner sends this source to the kernel, which may have another Python.
Unlike the interpreter's exit, it leaves the pools open, so that the work can submit more, as it can in JupyterLab.
"""

from __future__ import annotations

import gc
import json
import multiprocessing
import sys
import threading
import time
from typing import Any

POLL_S = 0.05
# The search for tasks visits every object, and holds the interpreter's lock meanwhile.
SEARCH_EVERY_S = 1
KERNEL_MODULES = ("ipykernel", "IPython", "pydevd", "_pydev")


def _threads() -> list[Any]:
    own = (threading.main_thread(), threading.current_thread())
    return [each for each in threading.enumerate() if each not in own and not type(each).__module__.startswith(KERNEL_MODULES)]


def _pool_tasks() -> list[Any]:
    """Returns the unfinished futures of all executors. Nothing lists them, and a notebook need not keep a reference to either."""
    if all(thread.daemon for thread in _threads()):
        return []
    futures = [getattr(each, "future", None) for each in gc.get_objects() if type(each).__name__ == "_WorkItem"]
    return [future for future in futures if future and not future.done()]


def _busy_names() -> list[str]:
    """Names the threads and processes that have work. The idle workers of a pool never end by themselves."""
    frames = sys._current_frames()
    names: list[str] = []
    workers: set[int] = set()
    for thread in _threads():
        frame = frames.get(thread.ident)
        if hasattr(thread, "pending_work_items"):
            workers.update(thread.processes)
        elif thread.name.endswith("(_handle_results)"):
            # The last argument of this thread holds the pool's outstanding results.
            names += ["a pool of multiprocessing"] if getattr(thread, "_args", [None])[-1] else []
        elif not thread.daemon and not (frame and frame.f_code.co_name == "_worker" and "_WorkItem" in frame.f_globals):
            names.append(thread.name)
    children = multiprocessing.active_children()
    return names + [each.name for each in children if not each.daemon and each.pid not in workers and "Manager-" not in each.name]


def wait(limit_s: float, limits_pools: bool) -> str:
    """Returns a list of warnings as JSON in hex, which no formatter of the notebook alters."""
    deadline = time.monotonic() + limit_s
    warnings: list[str] = []
    while True:
        is_late = time.monotonic() > deadline
        # A thread may submit a task and end between two checks, or a task may start a thread.
        before, tasks, names = _busy_names(), _pool_tasks(), _busy_names()
        if not (before or tasks or names):
            break
        for task in tasks:
            while not task.done() and not (limits_pools and time.monotonic() > deadline):
                time.sleep(POLL_S)
            if task.done() and not task.cancelled() and (error := task.exception()):
                warnings = [f"a task of a pool failed after the last cell: {type(error).__name__}: {error}"]
        if is_late and ((limits_pools and tasks) or (names and not tasks)):
            left = ", ".join(names) or "a pool"
            warnings.insert(0, f"background work was killed, because it had not ended {limit_s:.0f} s after the last cell: {left}")
            break
        time.sleep(POLL_S if tasks else SEARCH_EVERY_S)
    return json.dumps(warnings).encode().hex()
