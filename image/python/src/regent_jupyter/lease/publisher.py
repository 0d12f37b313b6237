"""Publishes the watchdog's last confirmation of the serving lease. Unlike a file, a socket costs nothing while nobody asks."""

import _thread
import os
import socket
from contextlib import suppress

PATH = "/run/regent/serving-lease"


class LeaseSocket:
    """Sends each client "TASK_ID READ_AT EXPIRES_AT" in seconds of CLOCK_BOOTTIME, or nothing before the first confirmation."""

    def __init__(self) -> None:
        self._line = ""
        # In its own thread, neither a client nor an error can hold up the watchdog.
        _thread.start_new_thread(self._serve, ())

    def publish(self, container: str, read_at: float, expires_at: float) -> None:
        self._line = f"{container} {read_at} {expires_at}"

    def _serve(self) -> None:
        with suppress(FileNotFoundError):
            os.unlink(PATH)
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(PATH)
        os.chmod(PATH, 0o666)
        listener.listen()
        while True:
            with suppress(OSError), listener.accept()[0] as client:
                client.send(self._line.encode())
