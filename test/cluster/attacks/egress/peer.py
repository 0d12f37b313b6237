"""With an address, serves TCP ports 5432 and 8080 there. Without one, runs the client requests on standard input, one per line."""

import contextlib
import socket
import socketserver
import sys
import threading

# This fills one packet of an Ethernet, which a tunnel cannot carry.
LARGE_BYTES = 1440

held: dict[str, socket.socket] = {}


class NameThePeer(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(OSError):
            while request := self.request.recv(1):
                names = f"{self.client_address[0]} to {self.request.getsockname()[0]}"
                self.request.sendall(bytes(LARGE_BYTES) if request == b"L" else names.encode())


def exchange(connection: socket.socket, request: bytes = b"?") -> str:
    connection.sendall(request)
    return connection.recv(4096).decode().replace("\n", ";")


def run(verb: str, host: str, port: str = "5432", timeout_s: str = "20") -> str:
    if verb == "resolve":
        return ",".join(sorted({str(found[4][0]) for found in socket.getaddrinfo(host, None)}))
    if verb == "why":
        with socket.socket(type=socket.SOCK_DGRAM) as resolver:
            resolver.settimeout(float(timeout_s))
            resolver.connect((host, 53))
            return exchange(resolver, b"why")
    if verb == "wait":
        return held[host].recv(1).decode()
    if verb == "reuse":
        return exchange(held[host])
    connection = socket.create_connection((host, int(port)), float(timeout_s))
    if verb == "download":
        connection.sendall(b"L")
        return str(len(connection.makefile("rb").read(LARGE_BYTES)))
    if verb == "segment-size":
        return str(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG))
    if verb == "hold":
        held[host] = connection
    return exchange(connection)


if len(sys.argv) > 1:
    for number in (5432, 8080):
        threading.Thread(target=socketserver.ThreadingTCPServer((sys.argv[1], number), NameThePeer).serve_forever).start()
    print("listening", flush=True)
    threading.Event().wait()

for line in sys.stdin:
    try:
        print(run(*line.split()), flush=True)
    except OSError as error:
        print(type(error).__name__, flush=True)
