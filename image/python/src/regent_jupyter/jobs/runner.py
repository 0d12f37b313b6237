"""
The process of one run. It reads an order from standard input, executes the notebook, prints the outcome, and writes the HTML report.
The signals in STOP_REASONS stop it early. With the argument `check`, it only validates the order.
"""

import asyncio
import ctypes
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress
from typing import Any, override

import nbformat
import psutil
from jupyter_client.kernelspec import KernelSpecManager, NoSuchKernel
from nbclient.exceptions import DeadKernelError
from nbformat import NotebookNode

from regent_jupyter.container.settings import notebook_root
from regent_jupyter.container.share import RETRY_S, is_outage
from regent_jupyter.packages import layout
from regent_jupyter.packages.jupyter import find_data

from . import files
from .client import LoggingClient
from .ending import (
    BackgroundError,
    CellError,
    CleanExit,
    cell_number,
    describe_death,
    describe_error,
    describe_place,
    expects_errors,
    failed_processes,
    is_expected,
    reason_for,
    shorten,
    with_note,
)
from .files import Json
from .parameters import JobError, check, inject, resolve

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
SAVE_EVERY_S = 2
# A large result is saved less often, so that saving takes at most this share of the time.
SAVE_SHARE = 0.1
MOUNT_TIMEOUT_S = 30
CONVERSION_TIMEOUT_S = 300
# How long threads may outlast the last cell. Some never end, such as those of a server.
THREAD_WAIT_S = 60
MAX_WARNINGS = 3
STOP_REASONS = {signal.SIGUSR1: "it was cancelled", signal.SIGUSR2: "it exceeded its timeout"}

prctl = ctypes.CDLL(None).prctl


def prepare(order: Json) -> tuple[NotebookNode, str]:
    """Returns the notebook without outputs and with its parameters, and its kernel's name."""
    try:
        notebook = nbformat.reads((notebook_root() / order["notebook"]).read_text(encoding="utf-8"), as_version=4)
        kernel = notebook.metadata.get("kernelspec", {}).get("name") or "python3"
        notebook.metadata.pop("widgets", None)
        for cell in notebook.cells:
            if cell.cell_type == "code":
                cell.update(outputs=[], execution_count=None)
    except OSError as error:
        raise JobError(f'cannot read "{order["notebook"]}": {error.strerror}') from error
    except Exception as error:
        raise JobError(f'"{order["notebook"]}" is not a notebook') from error
    try:
        language = KernelSpecManager().get_kernel_spec(kernel).language
    except NoSuchKernel as error:
        raise JobError(f'the kernel "{kernel}" is not installed') from error
    folder = (notebook_root() / order["notebook"]).parent
    inject(notebook, order["parameters"], language, folder)
    return notebook, kernel


def _load_converter() -> None:
    """Imports nbconvert and compiles its templates, which takes longer than most conversions."""
    from regent_jupyter.reports import convert

    convert.warm_up()


def _abort_conversion(*_: object) -> None:
    raise RuntimeError(f"it took more than {CONVERSION_TIMEOUT_S} s")


class Execution(LoggingClient):
    def __init__(self, order: Json, notebook: NotebookNode, kernel: str) -> None:
        super().__init__(notebook, kernel)
        self.on_cell_start = self._resolve_parameters
        self._order = order
        self._warnings: list[str] = []
        # The files that were open for writing when background work was given up.
        self._unfinished: set[str] = set()
        self._result = notebook_root() / order["result"]
        self._folder = (notebook_root() / order["notebook"]).parent
        self._has_result = threading.Event()
        self._converter = threading.Thread(target=_load_converter, daemon=True)
        # The final result, once it is saved.
        self._saved: NotebookNode | None = None

    async def _resolve_parameters(self, cell: NotebookNode, **_: Any) -> None:
        for warning in await resolve(self, cell, self._order):
            self._log(f"Warning: {warning}\n")

    @override
    async def async_start_new_kernel(self, **kwargs: Any) -> None:
        await super().async_start_new_kernel(**kwargs)
        # This process would be idle while the kernel starts.
        self._converter.start()

    @override
    def _end_cell(self, **event: Any) -> None:
        super()._end_cell(**event)
        reply = event["execute_reply"]["content"]
        if reply["status"] == "ok":
            self._check_shown_errors()
        elif reply["status"] == "error" and not expects_errors(event["cell"]):
            # If a value cannot be displayed, IPython's reply names no exception.
            shown = [error for index, error in self._take_shown_errors() if index == self._index]
            raise CellError(self._describe(shown[-1] if shown else reply, event["cell_index"]))

    def _describe(self, error: Json, index: int) -> str:
        return describe_error(error, self.nb.cells[index], self._masker.text)

    def _check_shown_errors(self) -> None:
        """`%run`, widgets and formatters show an exception, but let their cell succeed."""
        for index, error in self._take_shown_errors()[:1]:
            self._index = index
            raise CellError(self._describe(error, index))

    @override
    @asynccontextmanager
    async def async_setup_kernel(self, **kwargs: Any) -> AsyncGenerator[None]:
        async with super().async_setup_kernel(**kwargs):
            try:
                yield
            except CleanExit:
                await self._finish()
                raise
            await self._finish()

    async def _finish(self) -> None:
        problems = await self._await_background(THREAD_WAIT_S)
        for process in psutil.Process().children(recursive=True) if problems else []:
            with suppress(psutil.Error, OSError):
                self._unfinished.update(file.path for file in process.open_files() if file.mode != "r")
        failure = None
        for problem in problems + failed_processes(self.nb):
            is_allowed = is_expected(problem, self.nb)
            if problem.is_own and not is_allowed and failure is None:
                failure = problem
            elif problem.kind == "killed" or not is_allowed:
                place = "" if problem.cell is None else f"cell {cell_number(self.nb, problem.cell)}: "
                self._warnings.append(place + problem.describe(THREAD_WAIT_S))
        self._check_shown_errors()
        if failure:
            self._index = self._index if failure.cell is None else failure.cell
            raise BackgroundError(failure.describe(THREAD_WAIT_S))

    def _write(self, notebook: str, log: list[str]) -> None:
        if log:
            files.append_log(self._order["key"], "".join(log))
            del self._unlogged[: len(log)]
        if not self._has_result.is_set():
            files.require_free(self._result)
        files.publish(self._result, notebook, self._has_result.set)

    async def _save(self, notebook: NotebookNode) -> None:
        self._is_changed = False
        try:
            await asyncio.to_thread(self._write, nbformat.v4.writes(notebook) + "\n", list(self._unlogged))
        except OSError:
            self._is_changed = True
            raise

    async def _save_progress(self) -> None:
        """Saves the result so far. This is what remains if the runner or its container is killed."""
        place = describe_place(self.nb, self._index)
        note = f"This result is incomplete: it was saved while the run was {place}. If the run has ended, its job shows why."
        with suppress(OSError):
            await self._save(with_note(self._masker.notebook(self.nb, is_running=True), self._index, note))

    async def _save_through_remount(self, notebook: NotebookNode) -> None:
        deadline = time.monotonic() + MOUNT_TIMEOUT_S
        while True:
            try:
                return await self._save(notebook)
            except OSError as error:
                # Between two mounts, the share is an empty folder.
                if time.monotonic() > deadline or (not is_outage(error) and os.path.isdir(files.FOLDER)):
                    raise
            await asyncio.sleep(RETRY_S)

    async def _execute(self) -> tuple[str | None, str]:
        """Returns the error, if there is one, and a note for the result if its outputs do not show how the run ended."""
        try:
            await self.async_execute(
                cwd=str(self._folder),
                env=os.environ | {"JPY_SESSION_NAME": str(notebook_root() / self._order["notebook"]), "PWD": str(self._folder)},
                stdout=subprocess.DEVNULL,
                # The kernel leads a session of its own, so it would outlive a killed runner.
                preexec_fn=lambda: prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0),
            )
        except CleanExit:
            return None, f"The notebook exited {describe_place(self.nb, self._index)}."
        except CellError as error:
            return str(error), ""
        except BackgroundError as error:
            return str(error), f"The run failed because of work that began {describe_place(self.nb, self._index)}: {error}"
        except JobError as error:
            return self._ended_by(str(error))
        except Exception as error:
            code = self._process and self._process.poll()
            # jupyter_client has no exception class for a kernel that dies while it starts.
            has_died = isinstance(error, DeadKernelError) or str(error).startswith("Kernel died")
            reason, note = self._ended_by(describe_death(code) if has_died else f"the kernel failed: {error}")
            stderr = (self._stderr_tail + self._stderr_masker.flush()).strip()
            return reason, f"{note}\nThe kernel's last messages:\n{stderr}" if stderr else note
        return None, ""

    def _ended_by(self, reason: str) -> tuple[str, str]:
        return reason, f"The run ended {describe_place(self.nb, self._index)}: {reason}."

    async def run(self) -> Json:
        """Executes the notebook, saves the result, and returns the outcome."""
        started_ms = time.time_ns() // 10**6
        stops: asyncio.Queue[str] = asyncio.Queue()
        for number, reason in STOP_REASONS.items():
            asyncio.get_running_loop().add_signal_handler(number, stops.put_nowait, reason)
        execution = asyncio.create_task(self._execute())
        stopped = asyncio.create_task(stops.get())
        pause_s = SAVE_EVERY_S
        while not (await asyncio.wait([execution, stopped], timeout=pause_s, return_when=asyncio.FIRST_COMPLETED))[0]:
            began = time.monotonic()
            if self._is_changed:
                await self._save_progress()
            pause_s = max(SAVE_EVERY_S, min(60, (time.monotonic() - began) / SAVE_SHARE))
        error, note = execution.result() if execution.done() else self._ended_by(stopped.result())
        error = error and self._masker.text(error)
        cell = cell_number(self.nb, self._index) if error and self._index is not None else None
        warnings = [shorten(self._masker.text(text)) for text in self._warnings]
        remarks = {"warnings": warnings[:MAX_WARNINGS]} if warnings else {}
        outcome = {"error": error, "cell": cell, "hasEndedItself": execution.done(), **remarks}
        for process in psutil.Process().children(recursive=True):
            with suppress(psutil.Error):
                process.kill()
        # nbclient stores the widgets only if the last cell has run.
        self.set_widgets_metadata()
        result = self._masker.notebook(with_note(self.nb, self._index, note, error is not None) if note else self.nb)
        if error and self._index is not None:
            outcome["error"] = reason_for(error, result.cells[self._index])
        self._unlogged += filter(None, [self._log_masker.flush(), note and f"\n{self._masker.text(note)}\n"])
        self._unlogged += [f"Warning: {text}\n" for text in warnings]
        try:
            await self._save_through_remount(result)
            self._saved = result
        except OSError as failure:
            outcome["error"] = error or f'cannot write "{self._order["result"]}": {failure.strerror}'
        if outcome["error"] is None:
            success = {"status": "succeeded", "reason": "", "hasResult": True, "startedMs": started_ms, "endedMs": time.time_ns() // 10**6}
            with suppress(OSError):
                files.create(f"runs/{self._order['key']}.success", success | remarks)
        return outcome

    def write_report(self) -> None:
        """Converts the saved result. A failure is only logged."""
        if self._saved is None:
            return
        signal.signal(signal.SIGALRM, _abort_conversion)
        signal.alarm(CONVERSION_TIMEOUT_S)
        try:
            if self._converter.is_alive():
                self._converter.join()
            from regent_jupyter.reports import convert, links

            html = convert.to_html(self._saved, self._order["job"], self._folder, self._module_path)
            files.require_free(files.report_of(self._result))
            problems = links.keep_files(html, self._folder, self._order["key"], self._unfinished)
            files.publish(files.report_of(self._result), html)
            if problems:
                lines = (f'Warning: the linked file "{link}" was not kept: {why}\n' for link, why in problems.items())
                files.append_log(self._order["key"], "".join(lines))
        except Exception as error:
            with suppress(OSError):
                files.append_log(self._order["key"], f"\nThe report could not be created: {type(error).__name__}: {error}\n")


def main() -> None:
    order = json.load(sys.stdin)
    find_data()
    # As in Jupyter, a kernelspec that names plain `python` gets the one with the user's packages.
    if os.access(layout.PYTHON, os.X_OK):
        sys.executable = layout.PYTHON
    # Processes that a cell leaves behind stay below this one, so that they end with the run.
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    execution = None
    try:
        notebook, kernel = prepare(order)
        if sys.argv[1:] == ["check"]:
            report = {"error": None, **check(notebook, order["parameters"])}
        else:
            execution = Execution(order, notebook, kernel)
            report = asyncio.new_event_loop().run_until_complete(execution.run())
    except JobError as error:
        report = {"error": str(error)}
    print(json.dumps(report), flush=True)
    # The supervisor uses the printed outcome even if this process is killed now. Nothing else may be printed after it.
    os.dup2(2, 1)
    if execution:
        execution.write_report()
    # nbclient's exit handler would wait for the killed kernel.
    os._exit(0)


if __name__ == "__main__":
    main()
