"""Chooses the container for a new process."""

import asyncio
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

from .host import Host

ANSWER_TIMEOUT_S = 0.5
# Kernels that have just started do not use their memory yet.
RESERVED_BYTES = 64 << 20
# A follower with less than this has no preference over the leader.
ENOUGH_BYTES = 256 << 20


async def _free_bytes(host: Host) -> int | None:
    with suppress(OSError):
        return (await asyncio.wait_for(host.call("freeBytes", {}), ANSWER_TIMEOUT_S))["result"]
    return None


async def choose(own: Host, hosts: list[Host], spreads: bool, counts: Callable[[], Counter[str | None]]) -> Host:
    """`counts` gives the number of processes by task id. Falls back to this container."""
    if own.accepts and not spreads:
        return own
    candidates = [host for host in hosts if host.accepts and host.is_connected]
    answers = await asyncio.gather(*map(_free_bytes, candidates))
    placed = counts()
    room = {host: free - RESERVED_BYTES * placed[host.task_id] for host, free in zip(candidates, answers, strict=True) if free is not None}
    return max(room, key=lambda host: (host is not own and room[host] >= ENOUGH_BYTES, room[host]), default=own)
