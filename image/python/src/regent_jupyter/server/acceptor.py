"""
Accepts Jupyter's connections in a thread, and answers requests for the lease proof there. Jupyter accesses the share on its event loop, so
a slow save would otherwise let the proof expire, and a gateway in failsafe mode would close its route.
"""

import json
import selectors
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from tornado.httpserver import HTTPServer
from tornado.ioloop import IOLoop
from tornado.iostream import IOStream

from regent_jupyter.lease.proof import ROUTE, Proof

PROOF_REQUEST = f"GET {ROUTE} ".encode()
LONGEST_REQUEST = 4096
RETRY_S = 0.01


class Acceptor:
    def __init__(self, server: HTTPServer, listeners: list[socket.socket], read_proof: Callable[[], Proof | None]) -> None:
        """Call this on the server's event loop."""
        self._server = server
        self._loop = IOLoop.current()
        self._read_proof = read_proof
        self._listeners = listeners
        self._selector = selectors.DefaultSelector()
        for listener in listeners:
            self._selector.register(listener, selectors.EVENT_READ)
        threading.Thread(target=self._run, daemon=True).start()

    def close(self) -> None:
        """New connections are refused from now on."""
        for listener in self._listeners:
            self._selector.unregister(listener)
            listener.close()
        self._listeners = []

    def _run(self) -> None:
        while True:
            for key, _ in self._selector.select():
                ready: Any = key.fileobj
                if key.data is None:
                    self._accept(ready)
                else:
                    self._selector.unregister(ready)
                    self._dispatch(ready, key.data)

    def _accept(self, listener: socket.socket) -> None:
        try:
            connection, address = listener.accept()
            connection.setblocking(False)
            # The peer may vanish before its first byte.
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            self._selector.register(connection, selectors.EVENT_READ, address)
        except OSError:
            # Without a free descriptor, the listener stays readable.
            time.sleep(RETRY_S)

    def _dispatch(self, connection: socket.socket, address: tuple[str, int]) -> None:
        start = b""
        with suppress(OSError):
            start = connection.recv(LONGEST_REQUEST, socket.MSG_PEEK)
        # The gateway opens a connection for each proof, and sends its request in one segment.
        if start.startswith(PROOF_REQUEST):
            with connection, suppress(OSError):
                connection.recv(LONGEST_REQUEST)
                connection.send(_response(self._read_proof()))
        else:
            self._loop.add_callback(self._hand_over, connection, address)

    def _hand_over(self, connection: socket.socket, address: tuple[str, int]) -> None:
        self._server.handle_stream(IOStream(connection, max_buffer_size=self._server.max_buffer_size), address)


def _response(proof: Proof | None) -> bytes:
    status, body = ("503 Service Unavailable", "") if proof is None else ("200 OK", json.dumps(proof))
    return f"HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode()
