"""
Which execute requests a state includes. After a restore, the page offers to run all others again (regent_jupyter/outputs/losses.py).

The kernel supervisor numbers the requests of each kernel process in their metadata, and reads the report of a restore as soon as the kernel
answers. The page's offer gives the right result only if every restored value is the one after exactly these requests. A value that is lost
because its save lagged behind them is not computed again.
"""

import json
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

from .records import ORDER_KEY, REPORT_SUFFIX, Head, Included

MOST_PROCESSES = 16


def with_current_request(included: Included, shell: Any, has_finished: bool) -> Included:
    """Adds all requests before the current one, and that one too if it has finished."""
    request = shell.parent_header or {}
    metadata = request.get("metadata", {})
    match metadata.get(ORDER_KEY):
        case [str(process), int(number)]:
            last, cell = included.get(process, (0, ""))
            if has_finished and "cellId" in metadata:
                cell = request["header"]["msg_id"]
            # A save between two cells, as by a thread, still finds the finished request.
            included = included | {process: (max(last, number if has_finished else number - 1), cell)}
    return dict(list(included.items())[-MOST_PROCESSES:])


def report_restore(head: Head, lost: Iterable[str]) -> None:
    """Call this before the kernel answers its first request. `head` is the one after which the restored values were saved."""
    from ipykernel.connect import get_connection_file

    # The kernel was lost before its first save.
    if not (head.sequence or head.cell):
        return
    with suppress(OSError, RuntimeError):
        Path(get_connection_file()).with_suffix(REPORT_SUFFIX).write_text(json.dumps({"included": head.included, "lost": list(lost)}))
