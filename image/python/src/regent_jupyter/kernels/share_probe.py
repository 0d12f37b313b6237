"""Reads from a share that may hang, for callers that poll."""

import asyncio
import os
from collections.abc import Callable

from regent_jupyter.container.share import HOME, reserved_bytes

from .link import Json

TIMEOUT_S = 2

_reads: dict[str, asyncio.Task[Json | None]] = {}


async def read_share(key: str, read: Callable[[], Json]) -> Json | None:
    """None if the share fails or hangs. Requests with one key share a thread, so that polling cannot exhaust the pool."""

    async def run() -> Json | None:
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
    space = await read_share("storage", lambda: {"freeBlocks": os.statvfs(HOME).f_bavail})
    return "unavailable" if space is None else "available" if space["freeBlocks"] and not reserved_bytes() else "full"
