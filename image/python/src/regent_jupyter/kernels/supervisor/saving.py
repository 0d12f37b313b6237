"""Checkpoints the kernels of a container that is about to be replaced."""

import asyncio
import signal
from contextlib import suppress

from ..link import Json
from .channels import message
from .kernel import Kernel

INTERRUPT_EVERY_S = 1
RETRY_S = 0.05
FLUSH_TIMEOUT_S = 1
# Leaves no name and no history entry.
SAVE = {"code": "__import__('regent').save()", "silent": True, "store_history": False, "allow_stdin": False, "stop_on_error": False}
DISCONNECT = {"type": "request", "seq": 0, "command": "disconnect", "arguments": {"restart": False, "terminateDebuggee": False}}


async def save_all(kernels: list[Kernel], timeout_s: float) -> Json:
    reasons = dict(zip(kernels, await asyncio.gather(*(_try_to_save(kernel, timeout_s) for kernel in kernels)), strict=True))
    return {
        "saved": [kernel.id for kernel, reason in reasons.items() if reason is None],
        "failed": [{"id": kernel.id, "reason": reason} for kernel, reason in reasons.items() if reason is not None],
    }


async def _try_to_save(kernel: Kernel, timeout_s: float) -> str | None:
    """Returns the reason for a failure."""
    try:
        return await asyncio.wait_for(_save(kernel), timeout_s)
    except TimeoutError:
        return "its cell ignored the interrupt" if kernel.activity == "busy" else f"not saved within {timeout_s:g} s"
    except ConnectionError as error:
        return str(error)
    finally:
        await asyncio.wait([kernel.flusher.flush()], timeout=FLUSH_TIMEOUT_S)


async def _save(kernel: Kernel) -> str | None:
    while not kernel.is_ready and kernel.exit_code is None:
        await kernel.changes.next()
    kernel.journal.mark_lost()
    await _interrupt(kernel)
    if (await kernel.request("kernel_info_request", {})).get("implementation") != "ipython":
        return "only IPython kernels can save their variables"
    # After an interrupt, the kernel aborts the requests that it has queued.
    while (reply := await kernel.request("execute_request", SAVE)).get("status") == "aborted":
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
