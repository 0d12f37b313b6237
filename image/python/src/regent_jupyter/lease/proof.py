"""Proves to a gateway in failsafe mode that this container holds the serving lease (src/domain/jupyter/lease-proof.ts). Needs no login."""

import socket
import time

from .publisher import PATH

ROUTE = "/.regent/lease"
TIMEOUT_S = 0.5

Proof = dict[str, str | int]


def now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def read_proof(serving_since: float) -> Proof | None:
    try:
        with socket.socket(socket.AF_UNIX) as watchdog:
            watchdog.settimeout(TIMEOUT_S)
            watchdog.connect(PATH)
            container, read_at, expires_at = watchdog.recv(1024).decode().split()
    except (OSError, ValueError):
        return None
    remaining_ms = int((float(expires_at) - now()) * 1000)
    # The daemon does not wait out the lease of a Jupyter that has stopped, so a later one must not inherit it.
    if remaining_ms <= 0 or float(read_at) < serving_since:
        return None
    return {"container": container, "remainingMs": remaining_ms}
