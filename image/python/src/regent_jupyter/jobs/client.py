"""Extends nbclient with the kernel's stderr, exit status and module path, its background work, and a log of the text output."""

import ast
import asyncio
import codecs
import json
import os
import re
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, override

import psutil
from jupyter_client.client import KernelClient
from nbclient import NotebookClient
from nbclient.exceptions import CellExecutionComplete
from nbformat import NotebookNode, v4

from regent_jupyter.container.secrets import COLORS, Masker
from regent_jupyter.kernels.user_python import user_command

from .ending import Problem, expects_errors, raise_on_exit

# Further output is only in the result.
MAX_LOG_CHARACTERS = 1 << 20
MAX_STDERR_CHARACTERS = 4000
PIPE_BYTES = 1 << 16
ORPHAN_POLL_S = 0.1
JSON_TYPE = re.compile(r"application/(.*\+)?json")
# ipykernel forwards descriptor 2 in a thread, which dies with the kernel and so loses the message of a crash. This points the descriptor
# back at the runner. It is restored at exit, when ipykernel writes to it to stop that thread.
BYPASS_FORWARDING = "import atexit, os, sys; atexit.register(os.dup2, os.dup(2), 2); os.dup2(sys.stderr.fileno(), 2)"
# Otherwise `exit()` would stop the kernel before its background work has ended.
STAY_AFTER_EXIT = "get_ipython().unobserve_all('exit_now')"
# The globals of background.py in the kernel, where neither the notebook's names nor `%reset` affect them.
BACKGROUND_SCOPE = "__import__('sys').__dict__.setdefault('regent_background', {})"


def _storable(kind: str, value: object) -> tuple[str, object]:
    """JupyterLab accepts any value in an output, but nbformat allows JSON only under a type that ends in `+json`."""
    if isinstance(value, str) or JSON_TYPE.fullmatch(kind):
        return kind, value
    if JSON_TYPE.fullmatch(renamed := re.sub(r"\.json$", "+json", kind)):
        return renamed, value
    return kind, "".join(value) if isinstance(value, list) and all(isinstance(line, str) for line in value) else json.dumps(value)


def _problems_in(reply: Any) -> list[Any]:
    """Decodes the answer of `wait` in background.py."""
    with suppress(LookupError, TypeError, ValueError):
        text = reply["content"]["user_expressions"]["wait"]["data"]["text/plain"]
        return json.loads(bytes.fromhex(re.findall("5b[0-9a-f]*5d", text)[0]))
    return [["unreported", "", "", False]]


class LoggingClient(NotebookClient):
    def __init__(self, notebook: NotebookNode, kernel: str) -> None:
        hooks = {"on_cell_execute": self._begin_cell, "on_cell_executed": self._end_cell}
        # nbclient's default gives up on output that is 4 s late, which it is after the container was frozen.
        super().__init__(notebook, kernel_name=kernel, iopub_timeout=600, startup_timeout=300, **hooks)
        self._masker = Masker.current()
        self._log_masker = self._masker.stream()
        self._unlogged: list[str] = []
        self._log_room = MAX_LOG_CHARACTERS
        self._is_changed = True
        # The cell that started last.
        self._index: int | None = None
        self._process: Any = None
        # `sys.path` of a Python kernel.
        self._module_path: list[str] = []
        self._stderr_cell: NotebookNode | None = None
        self._stderr_decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._stderr_masker = self._masker.stream()
        # The end of the kernel's stderr, without what a cell shows.
        self._stderr_tail = ""
        self._index_by_request: dict[str, int] = {}
        # The errors that the kernel has sent since the last check, each with its cell's index.
        self._errors: list[tuple[int, dict[str, Any]]] = []
        # The programs that a shell has started with `&`, each with the index of the cell after which it was first seen.
        self._orphans: dict[psutil.Process, Problem] = {}

    @override
    async def async_start_new_kernel(self, **kwargs: Any) -> None:
        # The writing end stays open here, so the reader never gets an end of file.
        self._stderr, writer = os.pipe()
        os.set_blocking(self._stderr, False)
        asyncio.get_running_loop().add_reader(self._stderr, self._read_stderr)
        if spec := self.km and self.km.kernel_spec:
            spec.set_trait("argv", user_command(spec.argv))
        await super().async_start_new_kernel(**kwargs, stderr=writer)
        self._process = getattr(self.km and self.km.provisioner, "process", None)

    @override
    async def async_start_new_kernel_client(self) -> KernelClient:
        client = await super().async_start_new_kernel_client()
        if self.km and self.km.kernel_spec and self.km.kernel_spec.language.lower() == "python":
            expressions = {"stderr": f"exec({BYPASS_FORWARDING!r}, {{}})", "path": "__import__('sys').path", "exit": STAY_AFTER_EXIT}
            source = Path(__file__).with_name("background.py").read_text() + "watch()"
            expressions["background"] = f"exec({source!r}, {BACKGROUND_SCOPE})"
            reply: Any = await self.async_wait_for_reply(client.execute("", silent=True, user_expressions=expressions))
            with suppress(LookupError, TypeError, ValueError, SyntaxError):
                self._module_path = ast.literal_eval(reply["content"]["user_expressions"]["path"]["data"]["text/plain"])
        return client

    def _begin_cell(self, cell: NotebookNode, cell_index: int) -> None:
        self._index = cell_index
        self._is_changed = True
        self._stderr_tail = ""
        # In JupyterLab too, only a Python kernel shows descriptor 2 in its cells.
        self._stderr_cell = cell if self._module_path else None

    def _end_cell(self, **event: Any) -> None:
        self._read_stderr()
        self._stderr_cell = None
        self._find_orphans()
        raise_on_exit(**event)

    def _find_orphans(self) -> list[Problem]:
        """Returns the running programs that have outlived their shell. A daemon does not count, because it leaves the kernel's session."""
        running: list[Problem] = []
        for child in psutil.Process().children() if self._process else []:
            with suppress(psutil.Error, OSError):
                if child.pid != self._process.pid == os.getsid(child.pid) and child.status() != psutil.STATUS_ZOMBIE:
                    running.append(self._orphans.setdefault(child, Problem("killed", child.name(), self._index, True)))
        return running

    def _take_shown_errors(self) -> list[tuple[int, dict[str, Any]]]:
        """Returns the new, unexpected errors that a cell or an output widget still shows."""
        errors, self._errors = self._errors, []
        if not errors:
            return []
        areas = [*self.nb.cells, *(each for each in self.widget_state.values() if each.get("_model_name") == "OutputModel")]
        shown = [output.get("traceback") for area in areas for output in area.get("outputs", [])]
        return [(index, error) for index, error in errors if error["traceback"] in shown and not expects_errors(self.nb.cells[index])]

    async def _await_background(self, limit_s: float) -> list[Problem]:
        """Waits for the work that the cells have left running, and returns its problems."""
        # All processes of a machine share this clock.
        deadline = time.monotonic() + limit_s
        problems = await self._await_kernel(deadline)
        while (orphans := self._find_orphans()) and time.monotonic() < deadline:
            await asyncio.sleep(ORPHAN_POLL_S)
        return problems + orphans

    async def _await_kernel(self, deadline: float) -> list[Problem]:
        """Runs background.py in a Python kernel. Output goes to the last cell meanwhile."""
        if not self._module_path or self._index is None or self.kc is None:
            return []
        cell = self._stderr_cell = self.nb.cells[self._index]
        self.set_trait("record_timing", False)
        call = f"{BACKGROUND_SCOPE}['wait']({deadline})"
        code = ""
        while True:
            request = self.kc.execute(code, silent=True, user_expressions={"wait": call})
            reply, _ = await asyncio.gather(self.async_wait_for_reply(request), self._async_poll_output_msg(request, cell, self._index))
            problems = _problems_in(reply)
            if problems == [None]:
                code = f"await {BACKGROUND_SCOPE}['await_coroutines']({deadline})"
            # The kernel aborts the requests that closely follow `sys.exit()`.
            elif reply and reply["content"]["status"] != "aborted":
                break
        self._read_stderr()
        self._stderr_cell = None
        return [Problem(kind, detail, self._index_by_request.get(request), is_own) for kind, detail, request, is_own in problems]

    @override
    async def _async_poll_output_msg(self, parent_msg_id: str, cell: NotebookNode, cell_index: int) -> None:
        """As in JupyterLab, a cell also gets the output that arrives after it has ended. nbclient drops that."""
        self._index_by_request[parent_msg_id] = cell_index
        client: Any = self.kc
        with suppress(CellExecutionComplete):
            while True:
                message = await client.iopub_channel.get_msg(timeout=None)
                request = message["parent_header"].get("msg_id")
                index = self._index_by_request.get(request)
                if request == parent_msg_id:
                    self.process_message(message, cell, cell_index)
                elif index is not None and message["msg_type"] not in ("status", "clear_output"):
                    # A pending `clear_output` belongs to the running cell.
                    is_pending, self.clear_before_next_output = self.clear_before_next_output, False
                    self.process_message(message, self.nb.cells[index], index)
                    self.clear_before_next_output = is_pending

    def _read_stderr(self) -> None:
        with suppress(BlockingIOError):
            text = self._stderr_decoder.decode(os.read(self._stderr, PIPE_BYTES))
            if self._stderr_cell is None:
                self._stderr_tail = (self._stderr_tail + self._stderr_masker.feed(text, ""))[-MAX_STDERR_CHARACTERS:]
            else:
                self._stderr_cell.outputs.append(v4.new_output("stream", name="stderr", text=text))
                self._log(text, "stderr")

    @override
    def process_message(self, msg: dict[str, Any], cell: NotebookNode, cell_index: int) -> NotebookNode | None:
        self._is_changed = True
        content = msg["content"]
        if msg["msg_type"] == "error":
            self._errors.append((cell_index, content))
        elif msg["msg_type"] in ("display_data", "update_display_data", "execute_result"):
            content["data"] = dict(_storable(*each) for each in content["data"].items())
        output = super().process_message(msg, cell, cell_index)
        if output is not None:
            lines = output.get("traceback") or [output.get("data", {}).get("text/plain", "")]
            self._log(output.get("text", "\n".join(map(str, lines)) + "\n"), output.get("name", ""))
        return output

    def _log(self, text: str, channel: str = "") -> None:
        """Queues text for the log. `channel` is the name of its stream."""
        self._is_changed = True
        if self._log_room > 0:
            text = self._log_masker.feed(COLORS.sub("", text), channel)[: self._log_room]
            self._log_room -= len(text)
            self._unlogged.append(text if self._log_room else f"{text}\n[The log is full. The result has the remaining output.]\n")
