"""Reads from a share that may hang, for callers that poll."""

import asyncio
import os
from collections.abc import Callable
from typing import Any

from regent_jupyter.container.share import HOME, reserved_bytes

# Below the timeout of the gateway's readiness probe, so that a hanging share is not reported as a frozen Jupyter.
TIMEOUT_S = 2

_reads: dict[str, asyncio.Task[Any]] = {}


async def read_share[T](key: str, read: Callable[[], T]) -> T | None:
    """None if the share fails or hangs. Requests with one key share a thread, so that polling cannot exhaust the pool."""

    async def run() -> T | None:
        try:
            return await asyncio.to_thread(read)
        except OSError:
            return None
        finally:
            del _reads[key]

    task = _reads[key] = _reads.get(key) or asyncio.create_task(run())
    await asyncio.wait([task], timeout=TIMEOUT_S)
    return task.result() if task.done() else None


async def storage_state() -> str:
    space = await read_share("storage", lambda: os.statvfs(HOME))
    return "unavailable" if space is None else "available" if space.f_bavail and not reserved_bytes() else "full"
