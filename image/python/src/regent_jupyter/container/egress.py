"""Handles one connection to the container's proxy port, given as standard input: relays it to the daemon's proxy, or refuses it.

Nothing here is a security boundary. The host's packet rules and the daemon's proxy check every destination.
"""

import contextlib
import os
import socket
import time

MODE_FILE = "/etc/regent/egress"
VARIABLES_FILE = "/etc/regent/egress.env"
PROXY_SOCKET = "/run/regent/egress.sock"
# For clients that do not show the reason phrase: see explain-egress.
REFUSAL_FILE = "/run/regent/egress/refusal"
MAX_HEAD_BYTES = 65536
# Covers a restart or a failover of the daemon.
PROXY_WAIT_S = 10.0


class RefusalError(Exception):
    """The argument is the status code and the reason phrase."""


def read_head(client: socket.socket) -> tuple[list[bytes], bytes]:
    """Returns the lines of the request's head, and the bytes that followed it."""
    data = b""
    while b"\r\n\r\n" not in data:
        chunk = client.recv(MAX_HEAD_BYTES)
        if not chunk or len(data) > MAX_HEAD_BYTES:
            raise RefusalError("400 Regent's egress proxy failed: incomplete request")
        data += chunk
    head, _, rest = data.partition(b"\r\n\r\n")
    return head.split(b"\r\n"), rest


def is_in_cluster(host: str) -> bool:
    """Whether the host is a loopback address, or a container's name, task id or address in the hosts table."""
    with open("/etc/hosts") as table:
        is_listed = any(host in line.partition("#")[0].split() for line in table)
    return is_listed or host == "::1" or (host.startswith("127.") and host.replace(".", "").isdigit())


def is_enabled() -> bool:
    with contextlib.suppress(FileNotFoundError), open(MODE_FILE) as file:
        return file.read() == "proxy"
    return False


def needs_proxy() -> bool:
    """Whether the current variables send clients to the proxy. If every destination is routed, no_proxy exempts them all."""
    with contextlib.suppress(OSError), open(VARIABLES_FILE) as file:
        return any(line.startswith("no_proxy=") and line != "no_proxy=*\n" for line in file)
    return False


def connect_directly(host: str, port: str, authority: str) -> socket.socket | None:
    """Connects without the daemon's proxy, or returns None if that proxy has to serve or refuse the request."""
    # Not every client understands networks in no_proxy, and task ids change.
    if is_in_cluster(host):
        try:
            return socket.create_connection((host, int(port)))
        except OSError as error:
            raise RefusalError(f"502 Cannot connect to {authority}: {error.strerror}") from error
    # Some clients ignore `no_proxy=*`, and a kernel that started under `none` lacks it.
    with contextlib.suppress(OSError):
        if is_enabled() and not needs_proxy():
            return socket.create_connection((host, int(port)))
    return None


def connect_to_proxy(authority: str) -> socket.socket:
    deadline = time.monotonic() + PROXY_WAIT_S
    while is_enabled():
        proxy = socket.socket(socket.AF_UNIX)
        if proxy.connect_ex(PROXY_SOCKET) == 0:
            return proxy
        proxy.close()
        if time.monotonic() > deadline:
            raise RefusalError("503 Regent's egress proxy failed: the daemon is not connected")
        time.sleep(0.2)
    raise RefusalError(f"403 Blocked by Regent's egress setting: it is none, so {authority} is unreachable")


def record(status: str) -> None:
    with contextlib.suppress(OSError):
        staged = f"{REFUSAL_FILE}.{os.getpid()}"
        with open(staged, "w") as file:
            print("regent:", status.partition(" ")[2], file=file)
        os.replace(staged, REFUSAL_FILE)


def open_server(client: socket.socket) -> socket.socket:
    """Returns the other side of the connection, after sending it the request's head."""
    (request, *headers), rest = read_head(client)
    method, target, version = request.split(b" ")
    is_tunnel = method == b"CONNECT"
    location, _, path = target.removeprefix(b"http://").partition(b"/")
    authority = location.rpartition(b"@")[2].decode("ascii").lower()
    if not authority or not authority.isprintable():
        raise ValueError(authority)
    host, _, port = authority.rpartition(":") if ":" in authority.rpartition("]")[2] else (authority, "", "80")
    host = host.strip("[]")

    if server := connect_directly(host, port, authority):
        if is_tunnel:
            client.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
            server.sendall(rest)
        else:
            kept = [line for line in headers if not line.lower().startswith((b"connection:", b"proxy-"))]
            server.sendall(b"\r\n".join([b"%s /%s %s" % (method, path, version), *kept, b"Connection: close", b"", rest]))
        return server

    server = connect_to_proxy(authority)
    server.sendall(b"\r\n".join([request, *headers, b"", rest]))
    # Other requests may have a body, which the response waits for.
    if is_tunnel or (method in (b"GET", b"HEAD") and not any(map(announces_body, headers))):
        status = server.recv(1024, socket.MSG_PEEK).partition(b"\r\n")[0].partition(b" ")[2].decode("ascii", "replace")
        if "Regent's egress" in status and status.isprintable():
            record(status)
    return server


def announces_body(header: bytes) -> bool:
    return header.lower().startswith((b"content-length:", b"transfer-encoding:"))


def refuse(client: socket.socket, status: str) -> None:
    record(status)
    body = f"{status.partition(' ')[2]}\n"
    headers = f"Content-Type: text/plain\r\nContent-Length: {len(body)}\r\nConnection: close"
    client.sendall(f"HTTP/1.1 {status}\r\n{headers}\r\n\r\n{body}".encode())
    # Closing with unread data would reset the connection before the client has read the response.
    client.shutdown(socket.SHUT_WR)
    client.settimeout(2)
    while client.recv(MAX_HEAD_BYTES):
        pass


def main() -> None:
    client = socket.socket(fileno=0)
    try:
        server = open_server(client)
    except RefusalError as refusal:
        refuse(client, str(refusal))
    except (ValueError, OverflowError):
        refuse(client, "400 Regent's egress proxy failed: expected CONNECT or an http:// URL")
    else:
        server.set_inheritable(True)
        # socat copies the rest with a fraction of Python's memory.
        os.execvp("socat", ["socat", "-lf", "/dev/null", "-b65536", "-t60", "FD:0,shut-down", f"FD:{server.fileno()},shut-down"])


if __name__ == "__main__":
    with contextlib.suppress(OSError):
        main()
