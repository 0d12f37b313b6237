"""Finds the container in which the user listens on a port."""

import asyncio
from contextlib import suppress

from regent_jupyter.container.hostnames import task_ids
from regent_jupyter.kernels.link import CONNECT_TIMEOUT_S, Link
from regent_jupyter.kernels.server.host import Host
from regent_jupyter.kernels.server.registry import registry

LOOPBACK = ("localhost", "127.0.0.1", "0.0.0.0")

# The task that last served each port. It is asked first, so that a second dashboard on that port does not replace an open one.
_last_task: dict[int, str] = {}


async def open_port(container: str | None, port: int) -> Link | None:
    """
    `container` is a hostname, task id or address. It is only compared with the hosts table and the roster, and never resolved.

    In the form HOST@CONTAINER, it is HOST as CONTAINER sees it: a loopback address means CONTAINER itself.
    """
    hosts = [host for host in registry.hosts if host.is_connected or not host.was_tried]
    if name := next((name for name in (container or "").split("@") if name not in LOOPBACK), None):
        task_id = task_ids().get(name, name)
        named = next((host for host in hosts if host.task_id == task_id), None)
        return await _open(named, port) if named else None
    for host in sorted(hosts, key=lambda host: (host.task_id != _last_task.get(port), host.task_id)):
        if link := await _open(host, port):
            _last_task[port] = host.task_id
            return link
    return None


async def _open(host: Host, port: int) -> Link | None:
    with suppress(OSError):
        link = await host.open("port", {"port": port})
        with suppress(OSError):
            reply, _ = await asyncio.wait_for(link.receive(), 2 * CONNECT_TIMEOUT_S)
            if "connected" in reply:
                link.allow_pauses()
                return link
        link.abort()
    return None
