"""Finds out how a run ended, and notes that in its result, which would otherwise look complete."""

import re
import signal
from collections.abc import Callable
from copy import copy
from itertools import pairwise
from typing import Any, NamedTuple

from nbformat import NotebookNode, v4

from regent_jupyter.container.secrets import COLORS

from .parameters import INJECTED, JobError

# The arguments of SystemExit that give status 0, as the kernel prints them.
CLEAN_STATUSES = ("", "0", "None", "False")
EXIT_ADVICE = re.compile(r".*UserWarning: To exit: use 'exit'.*\n.*\n")
# What container/refusals.py adds to a cell that fails with a network error.
EGRESS_HINT = re.compile(r"^regent: (Blocked by Regent's egress setting: .*|egress is none|Only clients that use http_proxy[^.]*)", re.M)
PROCESS_ERROR = re.compile(r"^Process .*:\nTraceback .*\n(?:(?: .*)?\n)+(.+)", re.M)
PROBLEMS = {
    "thread": "a thread failed: {}",
    "process": "a child process failed: {}",
    "task": "a background task failed: {}",
    "program": "a background program failed: {}",
    "script": "a script failed: {}",
    "traceback": "a shell command printed an exception: {}",
    "killed": "background work was killed, because it had not ended {limit_s:.0f} s after the last cell: {}",
    "unreported": "the kernel did not report whether its background work had ended",
}
# The names with which a notebook handles a problem of this kind.
STATUS_NAMES = {"script": "_exit_code", "process": "exitcode"}
CHAINED = re.compile(r"\s*(The above exception was|During handling of the above)")
# A run's reason has 300 characters, and starts with the cell's number.
MAX_REASON = 285
MAX_HINT = 140
UNEXPLAINED = "the kernel reported an error"


class CleanExit(Exception):
    """The notebook has ended itself with status 0."""


class CellError(Exception):
    """A cell has failed, and its outputs show that."""


class BackgroundError(Exception):
    """The cells have succeeded, but work that one of them started has not."""


class Problem(NamedTuple):
    """A failure that did not fail its cell, or work that did not end."""

    # A key of PROBLEMS.
    kind: str
    detail: str
    # The index of the cell that started the work, if it is known.
    cell: int | None
    # Whether the work is the notebook's own, and not that of a package.
    is_own: bool

    def describe(self, limit_s: float) -> str:
        return PROBLEMS[self.kind].format(self.detail.strip(), limit_s=limit_s)


def expects_errors(cell: NotebookNode) -> bool:
    return "raises-exception" in cell.metadata.get("tags", [])


def raise_on_exit(cell: NotebookNode, execute_reply: dict[str, Any], **_: Any) -> None:
    """Raises CleanExit or JobError if the cell has exited. A clean exit is no error, so its traceback is removed."""
    if expects_errors(cell):
        return
    reply = execute_reply["content"]
    if reply.get("ename") == "SystemExit" and reply.get("evalue") in CLEAN_STATUSES:
        for output in cell.outputs:
            if output.get("name") == "stderr":
                output.text = EXIT_ADVICE.sub("", output.text)
        cell.outputs = [output for output in cell.outputs if output.get("ename") != "SystemExit" and output.get("text") != ""]
        raise CleanExit
    # IPython's own `exit` raises nothing, and passes its argument on as `keepkernel`.
    for payload in reply.get("payload", []):
        if payload.get("source") == "ask_exit" and reply["status"] == "ok":
            raise JobError(f"SystemExit: {payload['keepkernel']}") if payload.get("keepkernel") else CleanExit


def describe_death(code: int | None) -> str:
    """Describes the return code of a kernel's process."""
    if code is None:
        return "the kernel died"
    cause = f"exit status {code}" if code >= 0 else f"signal {-code} ({signal.strsignal(-code)})"
    return f"the kernel died with {cause}{', perhaps for lack of memory' if code == -signal.SIGKILL else ''}"


def shorten(text: str, length: int = MAX_REASON) -> str:
    """Returns one line with the start and the end of the text. Mask it first, because a truncated secret may not be recognized."""
    line = " ".join(COLORS.sub("", text).split())
    return line if len(line) <= length else f"{line[: length // 2]}…{line[1 - length // 2 :]}"


def _printed(cell: NotebookNode, stream: str) -> str:
    return COLORS.sub("", "".join(output.text for output in cell.get("outputs", []) if output.get("name") == stream))


def describe_error(error: dict[str, Any], cell: NotebookNode, mask: Callable[[str], str]) -> str:
    """Describes a kernel's error in one text. Kernels of other languages leave some of its fields empty."""
    name, value = (str(error.get(field) or "").strip() for field in ("ename", "evalue"))
    if not name and value.isdecimal():
        # A shell reports only the status, and has printed the message.
        printed = mask(_printed(cell, "stderr") or _printed(cell, "stdout")).strip().splitlines()
        return " after: ".join([f"exit status {value}", *printed[-1:]])
    return ": ".join(filter(None, (name, value))) or "\n".join(map(str, error.get("traceback") or ())).strip() or UNEXPLAINED


def _quoted_cause(error: str, cell: NotebookNode) -> str | None:
    """Returns the innermost exception whose message the error repeats. Database libraries put the whole query on both sides of it."""
    entries = [COLORS.sub("", entry) for output in cell.get("outputs", []) for entry in output.get("traceback", [])]
    causes = [entry.strip() for entry, following in pairwise(entries) if CHAINED.match(following)]
    return next((cause for cause in causes if (message := cause.partition(": ")[2]) and message in error), None)


def reason_for(error: str, cell: NotebookNode) -> str:
    """Fits a masked error into a run's reason, with its cause and with what egress has blocked in this masked cell."""
    hint = EGRESS_HINT.search(_printed(cell, "stderr"))
    suffix = f" ({shorten(hint[1], MAX_HINT)})" if hint else ""
    room = MAX_REASON - len(suffix)
    if len(error) > room and (cause := _quoted_cause(error, cell)):
        cause = shorten(cause, room * 2 // 3)
        return f"{' '.join(error.split())[: room - len(cause) - 2]}… {cause}{suffix}"
    return shorten(error, room) + suffix


def failed_processes(notebook: NotebookNode) -> list[Problem]:
    """Finds the uncaught exceptions of the processes of multiprocessing, which only print them."""
    printed = (PROCESS_ERROR.search(_printed(cell, "stderr")) for cell in notebook.cells)
    return [Problem("process", found[1], index, True) for index, found in enumerate(printed) if found]


def is_expected(problem: Problem, notebook: NotebookNode) -> bool:
    """Returns whether the problem's cell allows errors, or whether it or the next code cell examines the exit status."""
    if problem.cell is None:
        return False
    cells = [cell for cell in notebook.cells[problem.cell :] if cell.cell_type == "code"][:2]
    name = STATUS_NAMES.get(problem.kind)
    return expects_errors(cells[0]) or (name is not None and any(name in cell.source for cell in cells))


def cell_number(notebook: NotebookNode, index: int) -> int:
    """Returns the number that a cell has in the source notebook."""
    return sum(INJECTED not in cell.metadata.get("tags", []) for cell in notebook.cells[: index + 1])


def describe_place(notebook: NotebookNode, index: int | None) -> str:
    number = 0 if index is None else cell_number(notebook, index)
    return f"in cell {number} of {cell_number(notebook, len(notebook.cells))}" if number else "before its first cell"


def with_note(notebook: NotebookNode, index: int | None, text: str, is_error: bool = True) -> NotebookNode:
    """Returns a shallow copy with the text as the last output of this cell, or of the first code cell. No cell changes its position."""
    error = v4.new_output("error", ename="IncompleteRun", evalue=text.splitlines()[0], traceback=text.splitlines())
    noted = copy(notebook)
    noted["cells"] = [copy(cell) for cell in notebook.cells]
    if cell := next((cell for cell in noted.cells[index:] if cell.cell_type == "code"), None):
        cell.outputs = [*cell.outputs, error if is_error else v4.new_output("stream", text=f"{text}\n")]
    return noted
