"""volfile_relay SOCKET MOUNT_POINT SERVER…: passes glusterd's configuration, the volfile, to one client. Exits when that disconnects.

GlusterFS marks a brick as out of date only a second after the last write that it missed. Until then its host reads old data, and if the
writer's host is lost, the mark is never set. Marking after every write makes `fsync` wait for the mark, but costs five times the requests.
So the relay adds that option only while the client may miss a brick. The client applies it without a remount.
"""

import os
import re
import socket
import struct
import threading
import time
import traceback
from collections.abc import Callable, Iterator

from . import client_watch, rpc

REPLICATOR = b"type cluster/replicate\n"
DEGRADED_OPTIONS = {
    b"post-op-delay-secs": b"0",
    # A `close` does not wait for a mark that is under way, so no sync may delay the mark. A server's brick syncs each write anyway.
    b"ensure-durability": b"off",
}
TIMEOUT_S = 3
RETRY_S = 1


def degraded(volfile: bytes) -> bytes:
    for name, value in DEGRADED_OPTIONS.items():
        volfile = re.sub(rb"(?m)^ *option %s .*\n" % name, b"", volfile)
        volfile = volfile.replace(REPLICATOR, REPLICATOR + b"option %s %s\n" % (name, value))
    return volfile


def volfiles_from(server: str, request: bytes) -> Iterator[bytes]:
    """Yields the server's volfile, and again after each change. Raises OSError when the server is lost."""
    with rpc.connect(server, rpc.GLUSTERD_PORT, TIMEOUT_S) as link:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT):
            link.setsockopt(socket.IPPROTO_TCP, option, 2)
        rpc.send(link, request)
        while True:
            message = rpc.receive(link)
            if rpc.unpack(message, 2)[1] == rpc.CALL:
                link.settimeout(TIMEOUT_S)
                rpc.send(link, request)
                continue
            result = rpc.result_of(message)
            status, error, size = rpc.unpack(result, 3)
            if status <= 0:
                raise OSError(error, "it has no volfile")
            yield result[12 : 12 + size]
            link.settimeout(None)


def run_in_thread(work: Callable[[], None]) -> None:
    """Runs work that the relay cannot do without: when it ends, so does the process."""

    def run() -> None:
        try:
            work()
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(1)

    threading.Thread(target=run, daemon=True).start()


class Relay:
    def __init__(self, client: socket.socket) -> None:
        self._client = client
        self._lock = threading.Lock()
        self._volfile = b""
        self._has_volfile = threading.Event()
        self._has_changed = threading.Event()
        self._is_degraded = True

    def serve(self, mount_point: str, servers: list[str]) -> None:
        """Answers the client's calls. Any other than that for the volfile, such as a ping, gets an empty success."""
        while True:
            request = rpc.receive(self._client)
            header = rpc.unpack(request, 6)
            wants_volfile = header[3:] == rpc.GET_VOLFILE
            if wants_volfile and not self._has_volfile.is_set():
                self._start(request, mount_point, servers)
            with self._lock:
                volfile = self._volfile if wants_volfile else b""
                text = degraded(volfile) if self._is_degraded else volfile
                # The reply omits glusterd's list of further servers, with which the client would bypass the relay.
                rpc.send(self._client, rpc.reply_header(header[0]) + rpc.pack(len(text), 0) + rpc.pack_text(text) + rpc.pack_text(b""))

    def _start(self, request: bytes, mount_point: str, servers: list[str]) -> None:
        run_in_thread(lambda: self._follow(servers, request))
        self._has_volfile.wait()
        pid, _, _ = struct.unpack("3i", self._client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
        run_in_thread(lambda: client_watch.watch(pid, mount_point, self._has_changed, self._set_degraded))

    def _follow(self, servers: list[str], request: bytes) -> None:
        """Keeps the volfile current. Gives up only if no server provides the first one, so that a new mount fails instead of hanging."""
        while True:
            # The hosts may have been replaced since the mount.
            brick_hosts = re.findall(r"option remote-host (\S+)", self._volfile.decode())
            for server in dict.fromkeys(servers + brick_hosts):
                try:
                    for volfile in volfiles_from(server, request):
                        self._set_volfile(volfile)
                except OSError as error:
                    print(f"glusterd at {server} is unavailable: {error}")
            if not self._has_volfile.is_set():
                return
            time.sleep(RETRY_S)

    def _set_volfile(self, volfile: bytes) -> None:
        previous, self._volfile = self._volfile, volfile
        self._has_volfile.set()
        if previous not in (b"", volfile):
            self._has_changed.set()
            self._set_degraded(True)

    def _set_degraded(self, is_degraded: bool) -> None:
        """
        Records whether writes may miss a brick. Notifies the client even without a change, which repeats a reconfiguration that has failed.
        """
        with self._lock:
            was_degraded, self._is_degraded = self._is_degraded, is_degraded
            rpc.send(self._client, rpc.call_header(rpc.VOLFILE_CHANGED))
        if is_degraded != was_degraded:
            print("writes may miss a brick, so each is recorded at once" if is_degraded else "writes reach all bricks")


def accept_client(path: str) -> socket.socket:
    """Waits for a connection. Only root may connect, because the volfile can contain a password."""
    os.umask(0o077)
    with socket.socket(socket.AF_UNIX) as listener:
        # The client starts as soon as the path exists.
        listener.bind(f"{path}.{os.getpid()}")
        listener.listen()
        os.replace(listener.getsockname(), path)
        return listener.accept()[0]


def main(path: str, mount_point: str, *servers: str) -> None:
    try:
        Relay(accept_client(path)).serve(mount_point, list(servers))
    except ConnectionError:
        print("the client has disconnected")
