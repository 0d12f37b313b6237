"""probe_brick PID: kills a brick that runs but does not serve, so that keep-bricks.sh restarts it. Runs in the brick's network."""

import os
import select
import signal
import socket
from collections.abc import Callable
from contextlib import suppress

from . import rpc

# Clients give up on a brick after 4 s, so none is using one that has been unresponsive for this many probes.
MAX_FAILURES = 4
TIMEOUT_S = 4
INTERVAL_S = 5


class Peer:
    """A connection that stays open between probes, because GlusterFS logs every disconnection as an error."""

    def __init__(self, connect: Callable[[], socket.socket]) -> None:
        self._connect = connect
        self._link: socket.socket | None = None

    def call(self, procedure: rpc.Procedure, arguments: bytes = b"") -> bytes:
        link = self._link = self._link or self._connect()
        try:
            return rpc.call(link, procedure, arguments)
        except OSError:
            link.close()
            self._link = None
            raise


def connect_locally(path: str) -> socket.socket:
    link = socket.socket(socket.AF_UNIX)
    link.settimeout(TIMEOUT_S)
    link.connect(path)
    return link


def remove_announced_port(glusterd: Peer, folder: str) -> None:
    """Removes the brick's newest entry from glusterd's port map, so that glusterd announces the entry before it."""
    # glusterd selects the entry by name. If the port were the one that it has stored, it would also delete the brick's PID file.
    unassigned_port = 1
    with suppress(OSError):
        glusterd.call(rpc.SIGN_OUT, rpc.pack_text(os.fsencode(folder)) + rpc.pack(unassigned_port, 0))


def problem_of(glusterd: Peer, brick: Peer, folder: str, port: int) -> str | None:
    """Probes what a new client needs: the brick's port from glusterd, and a response from the brick's event loop."""
    try:
        status, _, _, announced_port = rpc.unpack(glusterd.call(rpc.PORT_OF_BRICK, rpc.pack_text(os.fsencode(folder))), 4)
    except OSError:
        # No brick can start without glusterd.
        return None
    if status < 0:
        return "glusterd does not know its port"
    # After a boot, glusterd may assign a new port while keep-bricks.sh starts the brick on its recorded one.
    if announced_port != port:
        # Clients that connected earlier still use the brick, so a restart is only the fallback.
        print(f"removing port {announced_port} from glusterd's port map, because the brick listens on {port}", flush=True)
        remove_announced_port(glusterd, folder)
        return f"glusterd announces port {announced_port} instead of {port}"
    try:
        brick.call(rpc.PING)
    except (TimeoutError, BlockingIOError):
        return "it is unresponsive"
    except OSError:
        # A brick serves without its control socket.
        pass
    return None


def watch(pid: int) -> None:
    """Probes until the brick exits."""
    # Unlike the id, this never refers to a later process.
    process = os.pidfd_open(pid)
    with open(f"/proc/{pid}/cmdline") as file:
        words = file.read().split("\0")
    address, folder, port, control = (words[words.index(option) + 1] for option in ("-s", "--brick-name", "--brick-port", "-S"))
    root = f"/proc/{pid}/root"
    glusterd = Peer(lambda: rpc.connect(address, rpc.GLUSTERD_PORT, TIMEOUT_S, root))
    # The link /var/run would lead out of the brick's mount namespace.
    brick = Peer(lambda: connect_locally(root + control.removeprefix("/var")))
    failures = 0
    while not select.select([process], [], [], INTERVAL_S)[0]:
        problem = problem_of(glusterd, brick, folder, int(port))
        failures = 0 if problem is None else failures + 1
        if failures == MAX_FAILURES:
            print(f"killing the brick, because {problem}", flush=True)
            signal.pidfd_send_signal(process, signal.SIGKILL)


def main(pid: str) -> None:
    with suppress(ProcessLookupError, FileNotFoundError):
        watch(int(pid))
