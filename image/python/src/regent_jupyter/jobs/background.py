"""
Records the failures that do not fail their cell, and waits for the work that the last cell has left running. The runner sends this source
to the kernel, which may have another Python. Unlike the interpreter's exit, it leaves the pools open, so that the work can submit more.
"""

from __future__ import annotations

import asyncio
import gc
import json
import multiprocessing.pool
import multiprocessing.process
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import redirect_stdout, suppress
from contextvars import ContextVar
from functools import wraps
from traceback import format_exception_only, walk_tb
from types import FrameType
from typing import Any, NamedTuple

POLL_S = 0.05
# The search for tasks visits every object, and holds the interpreter's lock meanwhile.
SEARCH_EVERY_S = 1
KERNEL_MODULES = ("ipykernel", "IPython", "pydevd", "_pydev")
STANDARD_LIBRARY = os.path.dirname(threading.__file__) + os.sep
# A terminal ends each line with a carriage return. A script that does not compile, or does not exist, has no traceback.
SCRIPT_ERROR = re.compile(
    r"(?:Traceback \(most recent call last\):|  File .*, line \d+)\r\n(?:(?: .*|\r)\n)+(.+)"
    r"|python[\d.]*: ((?:can't open file|No module named) .+)"
)
FIRST_FRAME = re.compile(r'Traceback .*\n  File "(.*)", line \d+, in (\S+)')
# In a pipeline or a list, the shell returns only the last status, so traps of Bash log the others. `pipefail` would change what the command
# does. `$_` is the last argument, so that it keeps its value.
COMPOUND = re.compile(r"[|;\n]|&&")
TRAP = """printf '%s\\0' {event} "${{PIPESTATUS[*]}}" "$BASH_COMMAND" "$_" >>{log}"""
# The traps miss the commands of a subshell and of a compound command in a pipeline, and the status of a background command.
UNTRACED = re.compile(
    r"(^|[|;&\n]|\b(do|then|else|if|while|until))\s*\(|\|&?\s*(\{|(if|for|while|until|case)\b)"
    r"|(\}|\b(done|fi|esac)\b)[^;\n]*\||(?<![&>|])&(?![&>])"
)
WITHOUT_STATUS = re.compile(r"(for|case|exit)\b")
REDIRECTED_SCRIPT = re.compile(r"\s*\S*python[\d.]*\s(?!.*(?:[|;\n]|&&)).*[2&]>")
COLORS = re.compile(r"\x1b\[[\d;]*m")
MAX_PRINTED_CHARACTERS = 1 << 16

# The id of the request whose cell started some work, and whether the notebook's own code did so. Packages leave workers running, such as
# Spark's JVM, and ignore errors on purpose.
Origin = tuple[str, bool]


class Problem(NamedTuple):
    # One of `thread`, `task`, `program`, `script`, `traceback` and `killed`. ending.py describes them.
    kind: str
    detail: str
    request: str
    is_own: bool


class _Group:
    """One task of a pool, or all tasks of one `map`, which raises only their first error."""

    is_fetched = False


_failures: dict[object, Problem] = {}
_programs: dict[int, tuple[str, Origin]] = {}
# The programs whose exit status the notebook may never ask for.
_unattended: dict[Any, Origin] = {}
_coroutines: dict[Any, Origin] = {}
_failed_coroutines: deque[tuple[Any, Origin]] = deque(maxlen=100)
_mapping: ContextVar[_Group | None] = ContextVar("mapping", default=None)


def _shell() -> Any:
    return sys.modules["IPython"].get_ipython()


def _request() -> str:
    """Returns the id of the request on whose behalf this thread works."""
    inherited = getattr(threading.current_thread(), "regent_origin", None)
    return inherited[0] if inherited else getattr(_shell(), "parent_header", {}).get("header", {}).get("msg_id", "")


def _files_in(frame: FrameType | None) -> list[str]:
    """Returns the files in a stack, innermost first, without the standard library and these patches."""
    files: list[str] = []
    while frame is not None:
        file = frame.f_code.co_filename
        if frame.f_globals is not globals() and ("-packages/" in file or not file.startswith((STANDARD_LIBRARY, "<frozen"))):
            files.append(file)
        frame = frame.f_back
    return files


def _origin() -> Origin:
    return _request(), any("-packages/" not in file for file in _files_in(sys._getframe())[:1])


def _describe(error: BaseException | None) -> str:
    return "".join(format_exception_only(type(error), error))


def _noting(original: Callable[..., Any], note: Callable[..., object]) -> Any:
    """Returns a function that first calls `note` with its positional arguments. The kernel may lack regent_jupyter.upstream.patch."""

    @wraps(original)
    def patched(*arguments: Any, **options: Any) -> Any:
        note(*arguments)
        return original(*arguments, **options)

    return patched


def _threads() -> list[Any]:
    own = (threading.main_thread(), threading.current_thread())
    return [each for each in threading.enumerate() if each not in own and not type(each).__module__.startswith(KERNEL_MODULES)]


def _watch_threads() -> None:
    def note_start(worker: Any) -> None:
        request, is_own = _origin()
        module = sys.modules.get(type(worker).__module__)
        vars(worker).update(regent_origin=(request, is_own and "-packages/" not in (getattr(module, "__file__", None) or "")))

    def note_failure(failure: Any) -> None:
        if failure.exc_type is not SystemExit:
            # A package's thread, such as one for telemetry, counts only if the error has passed through the notebook's code.
            frames = [frame for frame, _ in walk_tb(failure.exc_traceback)]
            has_own_code = any("-packages/" not in file for file in _files_in(frames[-1] if frames else None))
            is_own = has_own_code or getattr(failure.thread, "regent_origin", ("", True))[1]
            _failures.setdefault(("thread", _request(), is_own), Problem("thread", _describe(failure.exc_value), _request(), is_own))

    for worker_class in (threading.Thread, multiprocessing.process.BaseProcess):
        worker_class.start = _noting(worker_class.start, note_start)
    threading.excepthook = _noting(threading.excepthook, note_failure)


def _watch_pools() -> None:
    """Records the exceptions that nothing fetches. A future is often discarded before the notebook ends."""

    def note_start(task: Any, *_: Any) -> None:
        vars(task).update(regent_origin=_origin(), regent_group=_mapping.get() or _Group())

    def note_failure(task: Any, error: Any = None) -> None:
        if hasattr(task, "regent_group") and not task.regent_group.is_fetched:
            _failures[task.regent_group] = Problem("task", _describe(error), *task.regent_origin)

    def note_result(task: Any, _: int, result: tuple[bool, Any]) -> None:
        if not result[0] and task._error_callback is None:
            note_failure(task, result[1])

    def fetching(method: Callable[..., Any], has_failed: Callable[[Any], object]) -> Callable[..., Any]:
        @wraps(method)
        def fetch(task: Any, *arguments: Any, **options: Any) -> Any:
            try:
                return method(task, *arguments, **options)
            finally:
                if hasattr(task, "regent_group") and has_failed(task):
                    task.regent_group.is_fetched = True
                    _failures.pop(task.regent_group, None)
                # The traceback would otherwise form a cycle with the task.
                del task

        return fetch

    executor: Any = Executor
    future: Any = Future
    result: Any = multiprocessing.pool.ApplyResult
    map_result: Any = multiprocessing.pool.MapResult
    map_tasks = executor.map

    @wraps(map_tasks)
    def map_as_one(*arguments: Any, **options: Any) -> Any:
        token = _mapping.set(_Group())
        try:
            return map_tasks(*arguments, **options)
        finally:
            _mapping.reset(token)

    executor.map = map_as_one
    for task_class in (future, result):
        task_class.__init__ = _noting(task_class.__init__, note_start)
    future.set_exception = _noting(future.set_exception, note_failure)
    future.result, future.exception = (fetching(each, lambda task: task._exception) for each in (future.result, future.exception))
    for result_class in (result, map_result):
        result_class._set = _noting(result_class._set, note_result)
    result.get, result.successful = (fetching(each, result.ready) for each in (result.get, result.successful))


def _name_of(program: Any) -> str:
    return str(program.args[0] if isinstance(program.args, (list, tuple)) else program.args)


def _watch_starts() -> None:
    """Records the programs and the asyncio tasks that the notebook starts."""
    program_class: Any = subprocess.Popen
    loop_class: Any = asyncio.BaseEventLoop
    start_program, start_task = program_class.__init__, loop_class.create_task

    @wraps(start_program)
    def record_program(program: Any, *arguments: Any, **options: Any) -> None:
        start_program(program, *arguments, **options)
        if (origin := _origin())[1]:
            _programs[program.pid] = (_name_of(program), origin)
            # A reference would keep its pipes open.
            if not (program.stdin or program.stdout or program.stderr):
                _unattended[program] = origin

    def note_end(task: Any) -> None:
        origin = _coroutines.pop(task)
        # Unlike `exception()`, this does not count as fetching the error.
        if task._log_traceback:
            _failed_coroutines.append((task, origin))

    @wraps(start_task)
    def record_task(*arguments: Any, **options: Any) -> Any:
        task = start_task(*arguments, **options)
        if threading.current_thread() is threading.main_thread() and (origin := _origin())[1]:
            _coroutines[task] = origin
            task.add_done_callback(note_end)
        return task

    def note_scripts() -> None:
        for script in _scripts():
            vars(script).setdefault("regent_origin", (_request(), True))

    program_class.__init__, loop_class.create_task = record_program, record_task
    program_class.send_signal = _noting(program_class.send_signal, lambda program, *_: _unattended.pop(program, None))
    _shell().events.register("post_execute", note_scripts)


class _Recorder:
    """A stream that keeps the end of what it passes on."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self.text = ""

    def write(self, text: str) -> int:
        self.text = (self.text + text)[-MAX_PRINTED_CHARACTERS:]
        return self._stream.write(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


class _Trap(NamedTuple):
    event: str
    # Those of the last pipeline that has ended.
    statuses: list[str]
    command: str


def _runs_python(command: str) -> bool:
    with suppress(OSError, ValueError, StopIteration):
        program = next(word for word in shlex.split(command) if "=" not in word)
        with open(shutil.which(program) or "", "rb") as file:
            if re.match(rb"#!.*python", file.read(256)):
                return True
    return "python" in command


def _has_failed_inside(trap: _Trap) -> bool:
    """Python exits with 1 after an exception, and with 2 if it finds no script."""
    return bool({"1", "2"} & set(trap.statuses[:-1])) or (trap.event == "ERR" and _runs_python(trap.command))


def _successful_scripts(line: str, traps: list[_Trap]) -> list[str]:
    """Returns the line's Python commands, if all of them are known to have succeeded."""
    if UNTRACED.search(line) or not traps or traps[-1].event != "EXIT":
        return []
    # The DEBUG trap runs before each simple command, and before the other traps.
    started = [trap for k, trap in enumerate(traps[:-1]) if trap.event == traps[k + 1].event == "DEBUG"]
    started = [trap for trap in started if not WITHOUT_STATUS.match(trap.command)]
    ended: set[tuple[str, str]] = set()
    statuses = traps[-1].statuses
    # The number of statuses is the length of the last pipeline, whose first command has seen the statuses of the one before.
    while started and statuses:
        pipeline = started[-len(statuses) :]
        del started[-len(statuses) :]
        ended.update((trap.command, statuses[k]) for k, trap in enumerate(pipeline))
        statuses = pipeline[0].statuses
    scripts = [(command, status) for command, status in ended if _runs_python(command)]
    return [command for command, _ in scripts] if all(status == "0" for _, status in scripts) else []


def _is_logged(error: str, scripts: list[str]) -> bool:
    """Whether a traceback comes from these successful commands. An uncaught one begins in a main module, which `make` may have started."""
    if not (scripts and (frame := FIRST_FRAME.match(error))):
        return False
    name = " -c" if frame[1] == "<string>" else os.path.basename(re.sub(r"(/__main__)?\.py$", "", frame[1]))
    return frame[2] not in ("<module>", "_run_module_as_main") or any(re.search(rf"{re.escape(name)}\b", each) for each in scripts)


def _watch_shell_commands() -> None:
    """Records the exceptions that `!command` prints. Only the exit statuses tell an uncaught one from a logged one."""
    module: Any = sys.modules["ipykernel.zmqshell"]
    system = module.system

    def run(command: str) -> tuple[Any, list[_Trap]]:
        if not (COMPOUND.search(command) and os.environ.get("SHELL", "").endswith("bash")):
            return system(command), []
        with tempfile.NamedTemporaryFile() as log:
            actions = {event: TRAP.format(event=event, log=shlex.quote(log.name)) for event in ("ERR", "EXIT", "DEBUG")}
            script = "".join(f"trap {shlex.quote(action)} {event}; " for event, action in actions.items()) + command
            # The shell inherits Python's ignored SIGPIPE, with which a program whose reader has finished would exit with 1 too.
            status = system(f'exec env --default-signal=PIPE "$SHELL" -c {shlex.quote(script)}')
            fields = os.fsdecode(log.read()).split("\0")
        return status, [_Trap(fields[k], fields[k + 1].split(), fields[k + 2]) for k in range(0, len(fields) - 4, 4)]

    def record(command: str) -> Any:
        recorder: Any = _Recorder(sys.stdout)
        with redirect_stdout(recorder):
            status, traps = run(command)
        printed = list(SCRIPT_ERROR.finditer(COLORS.sub("", recorder.text)))
        uncaught: list[str] = []
        if printed and (status or any(map(_has_failed_inside, traps))):
            scripts = _successful_scripts(command, traps)
            uncaught = [error[1] or error[2] for error in printed if not _is_logged(error[0], scripts)]
        elif status in (1, 2) and REDIRECTED_SCRIPT.match(command):
            uncaught = [f"it exited with status {status}, and its errors were redirected"]
        for error in (uncaught or [error[1] or error[2] for error in printed])[-1:]:
            kind = "script" if uncaught else "traceback"
            _failures.setdefault((kind, _request()), Problem(kind, error, _request(), bool(uncaught)))
        return status

    module.system = record


def watch() -> None:
    _watch_threads()
    _watch_pools()
    _watch_starts()
    _watch_shell_commands()


def _running_programs() -> list[tuple[str, Origin]]:
    running: list[tuple[str, Origin]] = []
    for pid, program in list(_programs.items()):
        with suppress(ChildProcessError):
            if os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
                running.append(program)
                continue
        _programs.pop(pid, None)
    return running


def _scripts() -> list[Any]:
    """IPython starts the program of `%%bash --bg` in a thread of its own, where `_origin` cannot attribute it to the notebook."""
    return getattr(_shell().magics_manager.registry.get("ScriptMagics"), "bg_processes", [])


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


def _origin_of(worker: Any) -> Origin:
    return getattr(worker, "regent_origin", ("", False))


def _busy_workers() -> list[tuple[str, Origin]]:
    """Names the threads, processes and asyncio tasks that have work. The idle workers of a pool never end by themselves."""
    frames = sys._current_frames()
    busy: list[tuple[str, Origin]] = []
    workers: set[int] = set()
    for thread in _threads():
        frame = frames.get(thread.ident)
        if hasattr(thread, "pending_work_items"):
            workers.update(thread.processes)
        elif not thread.daemon and not (frame and frame.f_code.co_name == "_worker" and "_WorkItem" in frame.f_globals):
            request, is_own = _origin_of(thread)
            # A package's thread may be running a function of the notebook.
            busy.append((thread.name, (request, is_own or any("-packages/" not in file for file in _files_in(frame)))))
    children = multiprocessing.active_children()
    busy += [(each.name, _origin_of(each)) for each in children if not (each.daemon or each.pid in workers or "Manager-" in each.name)]
    busy += [("a script with --bg", _origin_of(script)) for script in _scripts() if script.returncode is None]
    for task in _running_coroutines():
        busy.append((f"the asyncio task {getattr(task.get_coro(), '__name__', task.get_name())}", _coroutines[task]))
    return _running_programs() + busy


def _unnoticed_failures() -> list[Problem]:
    problems = list(_failures.values())
    problems += [Problem("task", _describe(task.exception()), *origin) for task, origin in _failed_coroutines if task._log_traceback]
    for program, origin in list(_unattended.items()):
        # A higher status means a signal, with which the notebook may have stopped the program.
        if program.returncode is None and 0 < (program.poll() or 0) < 128:
            problems.append(Problem("program", f"{_name_of(program)} exited with status {program.returncode}", *origin))
    return problems


def wait(deadline: float) -> str:
    """
    Returns a list of problems as JSON in hex, which no formatter of the notebook alters. This call blocks the event loop, so it returns
    `[null]` if the runner must run `await_coroutines` and call again.
    """
    has_waited = False
    while True:
        is_late = time.monotonic() > deadline
        # A task that awaits a pool gets its turn even after the limit.
        if _running_coroutines() and (has_waited or not is_late) and _shell().autoawait:
            return b"[null]".hex()
        # A thread may submit a task and end between two checks, or a task may start a thread.
        before, tasks, busy = _busy_workers(), _pool_tasks(), _busy_workers()
        if not tasks and ((is_late and busy) or not (before or busy)):
            break
        for is_done in tasks:
            while not is_done():
                time.sleep(POLL_S)
        has_waited = bool(tasks)
        time.sleep(POLL_S if tasks else SEARCH_EVERY_S)
    problems = _unnoticed_failures() + [Problem("killed", name, *origin) for name, origin in busy]
    # One problem of each kind for each cell bounds the reply.
    distinct = {(each.kind, each.request, each.is_own): each for each in reversed(problems)}
    return json.dumps([each for each in problems if distinct[each.kind, each.request, each.is_own] is each]).encode().hex()
