"""Runs ssh-keyscan, which knows no proxy, against a local port that leads to the host. Its output gets the host's name back."""

import base64
import fileinput
import getopt
import hmac
import os
import socket
import subprocess
import sys
import threading
from contextlib import suppress

from .routes import SSH_PORT, connect_through_proxy, is_proxied

PROGRAM = "/usr/bin/ssh-keyscan"
LOOPBACK = "127.0.0.1"
CONNECT_TIMEOUT_S = 30


def _copy(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def _relay(listener: socket.socket, first: socket.socket, host: str, port: int) -> None:
    """ssh-keyscan opens one connection for each type of key."""
    unused = [first]
    with suppress(OSError):
        while True:
            client, _ = listener.accept()
            server = unused.pop() if unused else connect_through_proxy(host, port, CONNECT_TIMEOUT_S)
            for pair in ((client, server), (server, client)):
                threading.Thread(target=_copy, args=pair, daemon=True).start()


def _hashed(name: str) -> str:
    """The format of HashKnownHosts."""
    salt = os.urandom(20)
    return f"|1|{base64.b64encode(salt).decode()}|{base64.b64encode(hmac.digest(salt, name.encode(), 'sha1')).decode()}"


def scan(host: str, port: int, options: list[str], is_hashed: bool) -> bool:
    """Prints the host's keys, and returns whether there were any."""
    if not is_proxied(host):
        return subprocess.run([PROGRAM, *options, *(["-H"] if is_hashed else []), "-p", str(port), host]).returncode == 0
    try:
        first = connect_through_proxy(host, port, CONNECT_TIMEOUT_S)
    except OSError as error:
        print(f"ssh-keyscan: {host}: {error}", file=sys.stderr)
        return False
    with socket.create_server((LOOPBACK, 0)) as listener:
        local_port = listener.getsockname()[1]
        threading.Thread(target=_relay, args=(listener, first, host, port), daemon=True).start()
        result = subprocess.run([PROGRAM, *options, "-p", str(local_port), LOOPBACK], stdout=subprocess.PIPE, text=True, errors="replace")
    name = host if port == SSH_PORT else f"[{host}]:{port}"
    for line in result.stdout.splitlines():
        key_name = _hashed(name) if is_hashed else name
        line = line.replace(f"[{LOOPBACK}]:{local_port}", key_name, 1).replace(f"{LOOPBACK}:{local_port}", f"{host}:{port}", 1)
        print(line.replace(f"{LOOPBACK} IN SSHFP", f"{host} IN SSHFP", 1), flush=True)
    return result.returncode == 0


def main() -> int:
    try:
        options, hosts = getopt.gnu_getopt(sys.argv[1:], "46cDHqvf:O:p:T:t:")
        port_text = dict(options).get("-p", str(SSH_PORT))
        port = int(port_text) if port_text.isdecimal() else socket.getservbyname(port_text)
        if files := [value for option, value in options if option == "-f"]:
            hosts += [words[0] for line in fileinput.input(files) if (words := line.partition("#")[0].split())]
    except (getopt.GetoptError, OSError, ValueError) as error:
        sys.exit(f"ssh-keyscan: {error}")
    if not hosts:
        # It prints its usage.
        return subprocess.run([PROGRAM]).returncode
    passed = [word for pair in options if pair[0] not in ("-4", "-6", "-H", "-f", "-p") for word in pair if word]
    found = [scan(host.lower(), port, passed, ("-H", "") in options) for names in hosts for host in names.split(",")]
    return 0 if any(found) else 1


if __name__ == "__main__":
    sys.exit(main())
