"""
Waits for the work that a notebook's last cell has left running. The runner sends this source to the kernel, which may have another Python.
Unlike the interpreter's exit, it leaves the pools open, so that the work can submit more, as it can in JupyterLab.
"""

from __future__ import annotations

import asyncio
import gc
import json
import multiprocessing
import os
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from functools import wraps
from traceback import format_exception_only
from typing import Any

POLL_S = 0.05
# The search for tasks visits every object, and holds the interpreter's lock meanwhile.
SEARCH_EVERY_S = 1
KERNEL_MODULES = ("ipykernel", "IPython", "pydevd", "_pydev")
STANDARD_LIBRARY = os.path.dirname(threading.__file__) + os.sep

_failures: dict[object, str] = {}
# What the notebook's own code has started. The programs and tasks of packages, such as Spark's JVM, usually never end.
_programs: dict[int, str] = {}
_coroutines: set[Any] = set()
_failed_coroutines: deque[Any] = deque(maxlen=100)


def _threads() -> list[Any]:
    own = (threading.main_thread(), threading.current_thread())
    return [each for each in threading.enumerate() if each not in own and not type(each).__module__.startswith(KERNEL_MODULES)]


def watch_futures() -> None:
    """Records the exceptions that nothing fetches. A future is often discarded before the notebook ends."""
    set_exception = Future.set_exception

    def record(future: Future[Any], exception: BaseException | None) -> None:
        _failures[vars(future).setdefault("regent_key", object())] = "".join(format_exception_only(type(exception), exception))
        set_exception(future, exception)

    def fetching(method: Callable[..., Any]) -> Callable[..., Any]:
        def fetch(future: Future[Any], timeout: float | None = None) -> Any:
            try:
                return method(future, timeout)
            finally:
                _failures.pop(vars(future).get("regent_key"), None)
                # The traceback would otherwise form a cycle with the future.
                del future

        return fetch

    # The kernel may lack regent_jupyter.upstream.patch.
    patched: Any = Future
    patched.set_exception, patched.result, patched.exception = record, fetching(Future.result), fetching(Future.exception)


def _is_called_by_notebook() -> bool:
    """Returns whether the nearest code that called a patch, outside the standard library, is not an installed package."""
    frame = sys._getframe(2)
    while frame is not None and "-packages/" not in frame.f_code.co_filename:
        if not frame.f_code.co_filename.startswith((STANDARD_LIBRARY, "<frozen")):
            return True
        frame = frame.f_back
    return False


def watch_starts() -> None:
    """Records the programs and the asyncio tasks that the notebook starts."""
    program_class: Any = subprocess.Popen
    loop_class: Any = asyncio.BaseEventLoop
    start_program, start_task = program_class.__init__, loop_class.create_task

    @wraps(start_program)
    def record_program(program: Any, *arguments: Any, **options: Any) -> None:
        start_program(program, *arguments, **options)
        if _is_called_by_notebook():
            _programs[program.pid] = str(program.args[0] if isinstance(program.args, (list, tuple)) else program.args)

    def note_end(task: Any) -> None:
        _coroutines.discard(task)
        # Unlike `exception()`, this does not count as fetching the error.
        if task._log_traceback:
            _failed_coroutines.append(task)

    @wraps(start_task)
    def record_task(*arguments: Any, **options: Any) -> Any:
        task = start_task(*arguments, **options)
        if threading.current_thread() is threading.main_thread() and _is_called_by_notebook():
            _coroutines.add(task)
            task.add_done_callback(note_end)
        return task

    program_class.__init__, loop_class.create_task = record_program, record_task


def _running_programs() -> list[str]:
    names: list[str] = []
    for pid, name in list(_programs.items()):
        with suppress(ChildProcessError):
            if os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
                names.append(name)
                continue
        _programs.pop(pid, None)
    return names


def _running_scripts() -> list[str]:
    """IPython starts the program of `%%bash --bg` in a thread of its own, where `watch_starts` cannot attribute it to the notebook."""
    magics = sys.modules["IPython"].get_ipython().magics_manager.registry.get("ScriptMagics")
    return ["a script with --bg" for script in getattr(magics, "bg_processes", []) if script.returncode is None]


def _running_coroutines() -> list[Any]:
    return [task for task in _coroutines if task.get_loop().is_running()]


async def await_coroutines(deadline: float) -> None:
    if tasks := _running_coroutines():
        await asyncio.wait(tasks, timeout=max(deadline - time.monotonic(), SEARCH_EVERY_S))


def _pool_tasks() -> list[Callable[[], bool]]:
    """Returns a test for the end of each unfinished task. Nothing lists the executors, and a notebook need not keep a reference."""
    threads = _threads()
    objects = [] if all(thread.daemon for thread in threads) else gc.get_objects()
    tests = [each.future.done for each in objects if type(each).__name__ == "_WorkItem" and hasattr(each, "future")]
    # In a pool of multiprocessing, the last argument of this thread holds the outstanding results.
    handlers = [thread for thread in threads if thread.name.endswith("(_handle_results)")]
    tests += [lambda thread=thread: not getattr(thread, "_args", [None])[-1] for thread in handlers]
    return [is_done for is_done in tests if not is_done()]


def _busy_names() -> list[str]:
    """Names the threads, processes and asyncio tasks that have work. The idle workers of a pool never end by themselves."""
    frames = sys._current_frames()
    names: list[str] = []
    workers: set[int] = set()
    for thread in _threads():
        frame = frames.get(thread.ident)
        if hasattr(thread, "pending_work_items"):
            workers.update(thread.processes)
        elif not thread.daemon and not (frame and frame.f_code.co_name == "_worker" and "_WorkItem" in frame.f_globals):
            names.append(thread.name)
    children = multiprocessing.active_children()
    names += [each.name for each in children if not each.daemon and each.pid not in workers and "Manager-" not in each.name]
    coroutines = [f"the asyncio task {getattr(task.get_coro(), '__name__', task.get_name())}" for task in _running_coroutines()]
    return names + _running_programs() + _running_scripts() + coroutines


def wait(deadline: float, limit_s: float, limits_pools: bool) -> str:
    """
    Returns a list of warnings as JSON in hex, which no formatter of the notebook alters. This call blocks the event loop, so it returns
    `[null]` if the runner must run `await_coroutines` and call again.
    """
    warnings: list[str] = []
    has_waited = False
    while True:
        is_late = time.monotonic() > deadline
        # A task that awaits a pool gets its turn even after the limit.
        if _running_coroutines() and (has_waited or not is_late) and sys.modules["IPython"].get_ipython().autoawait:
            return b"[null]".hex()
        # A thread may submit a task and end between two checks, or a task may start a thread.
        before, tasks, names = _busy_names(), _pool_tasks(), _busy_names()
        if not (before or tasks or names):
            break
        for is_done in tasks:
            while not is_done() and not (limits_pools and time.monotonic() > deadline):
                time.sleep(POLL_S)
        if is_late and ((limits_pools and tasks) or (names and not tasks)):
            left = ", ".join(names) or "a pool"
            warnings.append(f"background work was killed, because it had not ended {limit_s:.0f} s after the last cell: {left}")
            break
        has_waited = bool(tasks)
        time.sleep(POLL_S if tasks else SEARCH_EVERY_S)
    warnings += [f"a task of a pool failed: {text}" for text in list(_failures.values())[:1]]
    errors = [task.exception() for task in _failed_coroutines if task._log_traceback]
    warnings += [f"an asyncio task failed: {''.join(format_exception_only(type(error), error))}" for error in errors[:1]]
    return json.dumps(warnings).encode().hex()
