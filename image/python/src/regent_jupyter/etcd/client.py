"""Root's client for etcd's JSON gateway on a UNIX socket. The gateway ignores certificates, so the client logs in with a password."""

import http.client
import json
import os
import subprocess
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from regent_etcd import UnixConnection

Json = dict[str, Any]

MEMBER_SOCKET = "/run/regent/etcd/client:0"
ROOT_PASSWORD = Path("/etc/regent/etcd_password")
LOGIN_REQUIRED = ("user name is empty", "invalid auth token", "revision of auth store is old")
# Without this header, etcd may attribute an anonymous request to its own certificate and not ask for a login.
ANONYMOUS = {"Accept": "application/json"}
START_TIMEOUT_S = 60


class RefusedError(ValueError):
    """etcd answered with an error."""


FAILURES = (OSError, ValueError, http.client.HTTPException)


class Client:
    """Keeps one connection and one login. Not thread-safe."""

    def __init__(self, path: str = MEMBER_SOCKET) -> None:
        self._connection = UnixConnection(path, None)
        self._headers: dict[str, str] = ANONYMOUS

    def call(self, method: str, request: Json | None = None, timeout_s: float = 30) -> Json:
        """Raises one of FAILURES. The timeout includes a login: the serving lease depends on that bound."""
        deadline = time.monotonic() + timeout_s
        try:
            return self._post(method, request or {}, deadline)
        except RefusedError as error:
            if not any(reason in str(error) for reason in LOGIN_REQUIRED):
                raise
        self._headers = ANONYMOUS
        login = self._post("auth/authenticate", {"name": "root", "password": ROOT_PASSWORD.read_text()}, deadline)
        self._headers = {"Authorization": login["token"]}
        return self._post(method, request or {}, deadline)

    def watch(self, request: Json) -> Generator[Json]:
        """Yields events until the watch ends. Uses the login of an earlier call."""
        self._connection.close()
        self._connection.timeout = None
        try:
            self._connection.request("POST", "/v3/watch", json.dumps({"create_request": request}), self._headers)
            for line in self._connection.getresponse():
                result = json.loads(line).get("result")
                if result is None or result.get("canceled"):
                    return
                yield from result.get("events", [])
        finally:
            self._connection.close()

    def _post(self, method: str, request: Json, deadline: float) -> Json:
        connection = self._connection
        connection.timeout = max(0.001, deadline - time.monotonic())
        try:
            if connection.sock is not None:
                connection.sock.settimeout(connection.timeout)
            connection.request("POST", f"/v3/{method}", json.dumps(request), self._headers)
            response = connection.getresponse()
            body = response.read()
        except FAILURES:
            connection.close()
            raise
        if response.status != http.client.OK:
            raise RefusedError(f"etcd refused {method}: {body.decode(errors='replace').strip()[:200]}")
        return json.loads(body)


def retry(attempt: Callable[[], Any], timeout_s: float) -> Any:
    """Repeats `attempt` until it succeeds, and raises its last error after the timeout."""
    deadline = time.monotonic() + timeout_s
    while True:
        try:
            return attempt()
        except (*FAILURES, subprocess.CalledProcessError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)


@contextmanager
def private_etcd(data_dir: Path, *flags: str) -> Generator[Client]:
    """Runs a one-member etcd on `data_dir`, reachable only through a socket beside that folder. Leaves a flushed database."""
    sockets = ["--listen-client-urls=unix://client:0", "--advertise-client-urls=unix://client:0", "--listen-peer-urls=unix://peer:0"]
    quick = ["--heartbeat-interval=10", "--election-timeout=100", "--log-level=error"]
    # An orphan would keep the lock on the data folder.
    command = ["setpriv", "--pdeathsig=KILL", "etcd", f"--data-dir={data_dir}", *sockets, *quick, *flags]
    server = subprocess.Popen(command, cwd=data_dir.parent, env={}, stdout=subprocess.DEVNULL)
    # The path of a socket has at most 107 bytes.
    folder = os.open(data_dir.parent, os.O_DIRECTORY)
    client = Client(f"/proc/self/fd/{folder}/client:0")

    def probe() -> None:
        if server.poll() is not None:
            raise RuntimeError(f"etcd exited with status {server.returncode} while opening {data_dir}")
        client.call("kv/range", {"key": "AA=="})

    try:
        retry(probe, START_TIMEOUT_S)
        yield client
    finally:
        server.terminate()
        server.wait()
        os.close(folder)
