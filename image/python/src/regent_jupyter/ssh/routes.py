"""How a client reaches an SSH server. /etc/ssh/ssh_config.d/regent.conf makes the same decisions for `ssh`."""

import socket
import subprocess

from regent_jupyter.container.egress import needs_proxy

PROXY = ("127.0.0.1", 3128)
SSH_PORT = 22
MAX_HEAD_BYTES = 8192


def is_container(host: str, port: int) -> bool:
    return subprocess.run(["/usr/lib/regent/is-container", host, str(port)], stdin=subprocess.DEVNULL).returncode == 0


def is_proxied(host: str) -> bool:
    """
    Whether SSH to this host needs the egress proxy. The proxy refuses every port of the containers, so a tunnel on localhost is reached
    directly.
    """
    return needs_proxy() and not is_container(host, SSH_PORT)


def connect_through_proxy(host: str, port: int, timeout_s: float | None) -> socket.socket:
    """Opens a connection through the egress proxy. Raises OSError, with the proxy's reason if it refuses."""
    if not host.isprintable() or " " in host:
        raise OSError(f"invalid hostname {host!r}")
    authority = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    proxy = socket.create_connection(PROXY, timeout_s)
    try:
        proxy.sendall(f"CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\n\r\n".encode())
        head = b""
        # An SSH server speaks first, so a longer read could take its greeting.
        while not head.endswith(b"\r\n\r\n") and len(head) < MAX_HEAD_BYTES and (byte := proxy.recv(1)):
            head += byte
        status, _, reason = head.decode("latin-1").partition("\r\n")[0].partition(" ")[2].partition(" ")
        if status != "200":
            raise ConnectionRefusedError(reason or "the egress proxy closed the connection")
    except BaseException:
        proxy.close()
        raise
    return proxy
