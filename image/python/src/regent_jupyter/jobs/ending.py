"""Finds out how a run ended, and notes that in its result, which would otherwise look complete."""

import re
import signal
from copy import copy
from typing import Any

from nbformat import NotebookNode, v4

from .parameters import INJECTED, JobError

# The arguments of SystemExit that give status 0, as the kernel prints them.
CLEAN_STATUSES = ("", "0", "None", "False")
EXIT_ADVICE = re.compile(r".*UserWarning: To exit: use 'exit'.*\n.*\n")
# What container/refusals.py adds to a cell that fails with a network error.
EGRESS_HINT = re.compile(r"^regent: (Blocked by Regent's egress setting: .*|egress is none|Only clients that use http_proxy[^.]*)", re.M)
# A run's reason has 300 characters.
MAX_ERROR_BEFORE_HINT = 150


class CleanExit(Exception):
    """The notebook has ended itself with status 0."""


def raise_on_exit(cell: NotebookNode, execute_reply: dict[str, Any], **_: Any) -> None:
    """Raises CleanExit or JobError if the cell has exited. A clean exit is no error, so its traceback is removed."""
    if "raises-exception" in cell.metadata.get("tags", []):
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


def with_egress_hint(error: str, cell: NotebookNode) -> str:
    """Appends what egress has blocked in this cell. Mask both arguments first, because a truncated secret is not recognized."""
    hint = EGRESS_HINT.search("".join(output.text for output in cell.get("outputs", []) if output.get("name") == "stderr"))
    if hint is None:
        return error
    return f"{error[:MAX_ERROR_BEFORE_HINT]}{'…' if len(error) > MAX_ERROR_BEFORE_HINT else ''} ({hint[1]})"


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
