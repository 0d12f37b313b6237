"""Detects when a GlusterFS client's writes may miss a brick.

It watches copies of the client's sockets, which costs no request. They show a closed connection at once, and a partition a second before
the client gives up on the brick.
"""

import ctypes
import os
import re
import select
import socket
import struct
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from .rpc import GLUSTERD_PORT

# A brick's host answers a keepalive probe every second, and the client disconnects after 3 s: see `deadPeerDetection` in ../storage.ts.
UNRESPONSIVE_MS = 1750
POLL_MS = 250
RECHECK_S = 1
# An `open` or `close` in progress can hide a missing descriptor in one sample.
SAMPLES = 10
# The same number on x86-64 and ARM.
SYS_PIDFD_GETFD = 438

_libc = ctypes.CDLL(None, use_errno=True)


def _brick_sockets(pid: int, process: int, cleanup: ExitStack) -> list[socket.socket]:
    """Copies the client's connected TCP sockets, except those to glusterd."""
    links: list[socket.socket] = []
    for entry in Path(f"/proc/{pid}/fd").iterdir():
        if not entry.is_socket():
            continue
        if (copy := _libc.syscall(SYS_PIDFD_GETFD, process, int(entry.name), 0)) < 0:
            raise OSError(ctypes.get_errno(), f"pidfd_getfd: {os.strerror(ctypes.get_errno())}")
        cleanup.callback(os.close, copy)
        link = socket.socket(fileno=copy)
        cleanup.callback(link.detach)
        with suppress(OSError):
            if link.family != socket.AF_UNIX and link.getpeername()[1] != GLUSTERD_PORT:
                links.append(link)
    return links


def _is_responsive(link: socket.socket) -> bool:
    # The fields are tcpi_last_data_recv and tcpi_last_ack_recv.
    return min(struct.unpack("52x2I", link.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 60))) < UNRESPONSIVE_MS


def may_skip_brick(states: list[str]) -> bool:
    """Tells from the state of each connection whether a brick is disconnected, or closed for a descriptor that lost its lock there.

    Such a descriptor stays listed after the program has closed it, so it counts only if the brick lacks one that the others have.
    """
    if not all("\nconnected = 1" in state for state in states):
        return True
    closed = [state.count("remote_fd = -1") for state in states]
    opened = [state.count("remote_fd = ") - count for state, count in zip(states, closed, strict=True)]
    # Descriptors that each lack another brick would cancel out.
    if all(closed) and min(opened) >= 2:
        return True
    return any(lost and count < max(opened) for lost, count in zip(closed, opened, strict=True))


def _bricks_in_use(graph: Path) -> int:
    """Counts the bricks that receive writes. A reconnected brick receives none until the client has reopened its files there."""
    return sum(len(re.findall(r"(?m)^child_up\[\d+\] = 1$", (folder / "private").read_text())) for folder in graph.glob("*-replicate-*"))


def _reaches_all_bricks(mount_point: str, connections: int) -> bool:
    graph = Path(mount_point, ".meta/graphs/active")
    files = [folder / "private" for folder in graph.glob("*-client-*")]
    if not 0 < len(files) <= min(connections, _bricks_in_use(graph)):
        return False
    return not any(may_skip_brick([file.read_text() for file in files]) for _ in range(SAMPLES))


def watch(pid: int, mount_point: str, has_changed: threading.Event, set_degraded: Callable[[bool], None]) -> None:
    """Reports the client's state forever. It counts as degraded whenever it is unknown. `has_changed` signals a new volfile."""
    process = os.pidfd_open(pid)
    last_error = ""
    while True:
        has_changed.clear()
        time.sleep(RECHECK_S)
        try:
            with ExitStack() as cleanup:
                # The sockets come first, so that they show any disconnection after the check.
                links = _brick_sockets(pid, process, cleanup)
                if _reaches_all_bricks(mount_point, len(links)):
                    _watch_connections(process, links, has_changed, set_degraded)
        except OSError as error:
            if str(error) != last_error:
                print(f"cannot watch the client, so its writes are slow: {error}")
            last_error = str(error)
        set_degraded(True)


def _watch_connections(process: int, links: list[socket.socket], has_changed: threading.Event, report: Callable[[bool], None]) -> None:
    """Reports the client as healthy if its connections are, and returns when that ends."""
    poll = select.poll()
    # The copies must not keep a dead client's connections open, and with them its locks.
    poll.register(process, select.POLLIN)
    for link in links:
        poll.register(link, select.POLLRDHUP)

    def stays_healthy() -> bool:
        return not poll.poll(POLL_MS) and not has_changed.is_set() and all(map(_is_responsive, links))

    if stays_healthy():
        report(False)
        while stays_healthy():
            pass
