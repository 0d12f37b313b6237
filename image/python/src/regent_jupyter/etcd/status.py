"""
`etcdctl endpoint status` and `endpoint health` for the notebook user. The other members accept certificates only, so the upkeep service
runs these two commands on request. As a program, sends its arguments there.
"""

import argparse
import contextlib
import json
import socket
import subprocess
import sys
from pathlib import Path

SOCKET = Path("/run/regent/etcd-status")
CHECKS = ("status", "health")
FORMATS = ("simple", "table", "json", "fields")
# The only requests that are carried out.
COMMANDS = {f"endpoint {check} --write-out={out} --cluster={scope}" for check in CHECKS for out in FORMATS for scope in (True, False)}
TIMEOUT_S = 60


def serve_status() -> None:
    SOCKET.unlink(missing_ok=True)
    with socket.create_server(str(SOCKET), family=socket.AF_UNIX) as server:  # pyright: ignore[reportArgumentType]
        SOCKET.chmod(0o666)
        while True:
            with contextlib.suppress(OSError, ValueError), server.accept()[0] as connection:
                connection.settimeout(TIMEOUT_S)
                request = connection.recv(256).decode()
                if request in COMMANDS:
                    result = subprocess.run(["/usr/local/bin/etcdctl", *request.split()], capture_output=True, text=True, check=False)
                    connection.sendall(json.dumps([result.returncode, result.stdout, result.stderr]).encode())


def main() -> None:
    parser = argparse.ArgumentParser(prog="etcdctl")
    parser.add_argument("command", choices=["endpoint"])
    parser.add_argument("check", choices=CHECKS)
    parser.add_argument("-w", "--write-out", choices=FORMATS, default="simple")
    parser.add_argument("--cluster", action="store_true")
    for ignored in ("--endpoints", "--command-timeout", "--dial-timeout"):
        parser.add_argument(ignored, help=argparse.SUPPRESS)
    given = parser.parse_intermixed_args()
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(TIMEOUT_S)
            connection.connect(str(SOCKET))
            connection.sendall(f"endpoint {given.check} --write-out={given.write_out} --cluster={given.cluster}".encode())
            status, output, errors = json.load(connection.makefile())
    except (OSError, ValueError) as error:
        sys.exit(f"etcdctl: the etcd member of this container is not available: {error}")
    sys.stdout.write(output)
    sys.stderr.write(errors)
    sys.exit(status)


if __name__ == "__main__":
    main()
