"""Checkpoints the kernels of a container that is about to be replaced."""

import asyncio
import json
import signal
import time
import uuid
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from regent_checkpoint.records import UNSAVED

from ..link import Json
from .channels import message
from .kernel import RUNTIME, Kernel

INTERRUPT_EVERY_S = 1
RETRY_S = 0.05
FLUSH_TIMEOUT_S = 1
# After its timeout, a save continues only while it has made progress within this time.
PROGRESS_S = 60
# Leaves no name and no history entry.
SAVE = {"silent": True, "store_history": False, "allow_stdin": False, "stop_on_error": False}
DISCONNECT = {"type": "request", "seq": 0, "command": "disconnect", "arguments": {"restart": False, "terminateDebuggee": False}}


class Outcome(NamedTuple):
    failure: str | None
    # Reasons by variable, or None if the kernel has not reported.
    unsaved: dict[str, str] | None


async def save_all(kernels: list[Kernel], timeout_s: float, extra_s: float, may_wait: bool = False) -> Json:
    """With `may_wait`, a cell that has started since the daemon's last poll is not interrupted."""
    if may_wait and any(kernel.is_busy for kernel in kernels):
        return {"saved": [], "failed": [], "isBusy": True}
    # Read now, because a kernel may crash during its save.
    used = {kernel for kernel in kernels if kernel.has_run_code}
    reports = {kernel: RUNTIME / f"save-{uuid.uuid4().hex}.json" for kernel in kernels}
    results = await asyncio.gather(*(_try_to_save(kernel, report, timeout_s, extra_s) for kernel, report in reports.items()))
    missing_bytes = _missing_bytes([report.with_suffix(".space") for report in reports.values()])
    # A kernel that has run no code has nothing to lose, so its failure must not hold up the removal.
    outcomes = {kernel.id: outcome for kernel, outcome in zip(kernels, results, strict=True) if kernel in used or not outcome.failure}
    unsaved = [{"id": key, "variables": names} for key, (failure, names) in outcomes.items() if names or (failure and names is not None)]
    return {
        "saved": [key for key, (failure, _) in outcomes.items() if failure is None],
        "failed": [{"id": key, "reason": failure} for key, (failure, _) in outcomes.items() if failure is not None],
        **({"unsaved": unsaved} if unsaved else {}),
        **({"missingBytes": missing_bytes} if missing_bytes else {}),
    }


def _missing_bytes(files: list[Path]) -> int:
    """Each file has a kernel's unsaved bytes and the share's usable ones. If these suffice, a quota has refused an unknown part."""
    spaces: list[tuple[int, int]] = []
    for file in files:
        with suppress(OSError, ValueError, TypeError):
            needed, usable = map(int, json.loads(file.read_text()))
            spaces.append((needed, usable))
        file.unlink(missing_ok=True)
    needed, usable = sum(needed for needed, _ in spaces), max((usable for _, usable in spaces), default=0)
    return needed - usable if needed > usable else needed


async def _try_to_save(kernel: Kernel, report: Path, timeout_s: float, extra_s: float) -> Outcome:
    """The kernel keeps a report of its unsaved variables in a file, which is readable even after a crash or a hang."""
    saving, started_at = asyncio.create_task(_save(kernel, report)), time.monotonic()
    try:
        await asyncio.wait([saving], timeout=timeout_s)
        while not saving.done() and (wait_s := min(started_at + timeout_s + extra_s - time.monotonic(), _until_stalled_s(report))) > 0:
            await asyncio.wait([saving], timeout=wait_s)
        if saving.done():
            return _outcome(saving.result(), report)
        if kernel.activity == "busy":
            return _outcome("its cell ignored the interrupt", report)
        # The kernel must become usable again, because the move may be cancelled.
        kernel.signal(signal.SIGINT)
        return _outcome(f"not saved within {time.monotonic() - started_at:.0f} s", report)
    except ConnectionError as error:
        return _outcome(str(error), report)
    finally:
        saving.cancel()
        report.unlink(missing_ok=True)
        await asyncio.wait([kernel.flusher.flush()], timeout=FLUSH_TIMEOUT_S)


def _until_stalled_s(report: Path) -> float:
    with suppress(OSError):
        return report.stat().st_mtime + PROGRESS_S - time.time()
    return 0


def _outcome(failure: str | None, report: Path) -> Outcome:
    try:
        reasons = json.loads(report.read_text())
        return Outcome(failure, {name: failure if failure and reason == UNSAVED else reason for name, reason in reasons.items()})
    except (OSError, ValueError, AttributeError):
        return Outcome(failure or "the kernel did not report what it has saved", None)


async def _save(kernel: Kernel, report: Path) -> str | None:
    """Returns the reason for a failure."""
    while not kernel.is_ready and kernel.exit_code is None:
        await kernel.changes.next()
    kernel.journal.mark_lost()
    await _interrupt(kernel)
    if (await kernel.request("kernel_info_request", {})).get("implementation") != "ipython":
        return "only IPython kernels can save their variables"
    request = {"code": f"__import__('regent').session().save_for_move({str(report)!r})", **SAVE}
    # After an interrupt, the kernel aborts the requests that it has queued.
    while (reply := await kernel.request("execute_request", request)).get("status") == "aborted":
        await asyncio.sleep(RETRY_S)
    return None if reply.get("status") == "ok" else f"{reply.get('ename')}: {reply.get('evalue')}"


async def _interrupt(kernel: Kernel) -> None:
    while kernel.activity == "busy":
        kernel.signal(signal.SIGINT)
        if kernel.has_used_debugger:
            # After an interrupt at a breakpoint, the debugger would pause the kernel again.
            kernel.has_used_debugger = False
            kernel.control(message("debug_request", DISCONNECT, "regent"))
        with suppress(TimeoutError):
            async with asyncio.timeout(INTERRUPT_EVERY_S):
                while kernel.activity == "busy":
                    await kernel.changes.next()
