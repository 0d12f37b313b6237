"""
The kernel lease, part of the watchdog (src/domain/jupyter/kernel-lease.ts). Kernels and terminals run only while an etcd majority keeps
answering this container's member. Otherwise they are frozen, because the daemon may remove the member and start them elsewhere.
"""

import os
import select
import signal
import socket
import time
from contextlib import suppress
from pathlib import Path

from regent_sessions import sessions_of, signal_all

LEASE_S = 3.0
# Sends a byte as soon as the lease is valid. The supervisor waits for it before it starts a process.
LEASE_SOCKET = "/run/regent/kernel-lease"
# Written by the supervisor: one line for each kernel and terminal.
SESSIONS = Path("/run/regent/kernels/sessions")
SUPERVISOR_PID = Path("/etc/service/kernels/supervise/pid")
# Lets a restarted watchdog thaw what its predecessor froze.
FROZEN = Path("/run/regent/frozen-kernels")
STOP_TIMEOUT_S = 0.02


def _now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def _has_sessions() -> bool:
    with suppress(OSError):
        return os.stat(SESSIONS).st_size > 0
    return False


def _is_running(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[0] not in (b"T", b"t", b"Z", b"X")
    except (OSError, IndexError):
        return False


class KernelLease:
    def __init__(self) -> None:
        self.until = 0.0
        # Processes may be running under this lease. Otherwise an expired one only means that nobody asked.
        self._is_in_use = False
        # Parents come first. They stop first and continue last, or a shell would see its job stop and put it in the background.
        self._frozen: list[int] = []
        with suppress(OSError, ValueError):
            self._frozen = list(map(int, FROZEN.read_text().split()))
        self._waiting: list[socket.socket] = []
        Path(LEASE_SOCKET).unlink(missing_ok=True)
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(LEASE_SOCKET)
        os.chmod(LEASE_SOCKET, 0o666)
        self._listener.listen()

    def enforce(self, now: float) -> bool:
        """
        Freezes kernels and terminals if their lease has expired, and returns whether the lease needs a read from etcd. Call this before
        that read, which may take long.
        """
        is_needed = _has_sessions() or bool(self._frozen or self._waiting)
        self._is_in_use &= is_needed
        if self._is_in_use and now >= self.until:
            self._freeze()
        return is_needed

    def renew(self, asked: float, is_confirmed: bool) -> None:
        """Applies the result of a read that began at `asked`."""
        if is_confirmed:
            self.until = asked + LEASE_S
        if _now() < self.until:
            self._is_in_use = True
            self._thaw()
        elif _has_sessions():
            self._freeze()
        self._answer()

    def wait(self, timeout_s: float) -> None:
        """Sleeps, but not beyond the lease, and not while the supervisor waits for a read."""
        end = _now() + timeout_s
        if _now() < self.until:
            end = min(end, self.until)
        while (left := end - _now()) > 0 and select.select([self._listener], [], [], left)[0]:
            with suppress(OSError):
                self._waiting.append(self._listener.accept()[0])
            if _now() >= self.until:
                return
            self._answer()

    def _answer(self) -> None:
        while self._waiting:
            with suppress(OSError), self._waiting.pop() as client:
                if _now() < self.until:
                    self._is_in_use = True
                    client.send(b"1")

    def _freeze(self) -> None:
        """Stops kernels and terminals with SIGSTOP. Repeated at every failed read, since the user can send SIGCONT."""
        generation: list[int] = []
        with suppress(OSError, ValueError):
            generation = [int(SUPERVISOR_PID.read_text())]
        while generation := [child for parent in generation for child in sessions_of(parent)]:
            running = list(filter(_is_running, generation))
            if new := [pid for pid in running if pid not in self._frozen]:
                if not self._frozen:
                    print("Kernels and terminals are frozen: no majority of the etcd members answers", flush=True)
                self._frozen += new
                with suppress(OSError):
                    FROZEN.write_text(" ".join(map(str, self._frozen)))
            signal_all(running, signal.SIGSTOP)
            deadline = _now() + STOP_TIMEOUT_S
            while any(map(_is_running, running)) and _now() < deadline:
                time.sleep(0.001)

    def _thaw(self) -> None:
        if self._frozen:
            signal_all(reversed(self._frozen), signal.SIGCONT)
            self._frozen = []
            FROZEN.unlink(missing_ok=True)
            print("Kernels and terminals continue", flush=True)
