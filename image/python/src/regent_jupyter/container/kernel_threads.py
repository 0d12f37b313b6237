"""
Reports whether a kernel's finished cells have left threads with work, for which a planned change waits. As an extension of IPython, it
answers on a socket, because a request to the kernel would count as activity.
"""

import os
import socket
import sys
import threading
import time
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from traceback import walk_stack
from types import FrameType

# A kernel that does not answer cannot save its variables either, which holds up the change too.
ANSWER_TIMEOUT_S = 3
WORKING = b"1"
STANDARD_LIBRARY = os.path.dirname(threading.__file__) + os.sep
POOL = f"{STANDARD_LIBRARY}concurrent/futures/thread.py"


def _address(pid: int) -> str:
    return f"\0regent-threads-{pid}"


def _is_working(thread: threading.Thread, frame: FrameType | None) -> bool:
    """Like Python's exit, this ignores daemon threads. It also ignores those that a pool or a package keeps for later use."""
    if thread.daemon or frame is None or thread is threading.main_thread():
        return False
    files = [each.f_code.co_filename for each, _ in walk_stack(frame)]
    if POOL in files:
        return frame.f_code.co_name != "_worker"
    return type(thread).__module__ == "threading" or any(map(_is_users_code, files))


def _is_users_code(file: str) -> bool:
    return "-packages/" not in file and not file.startswith((STANDARD_LIBRARY, "<frozen"))


def _has_working_threads() -> bool:
    frames = sys._current_frames()
    # This frame would otherwise form a cycle with the others, and keep their variables alive.
    del frames[threading.get_ident()]
    return any(_is_working(thread, frames.get(thread.ident or 0)) for thread in threading.enumerate())


def _serve() -> None:
    with suppress(OSError), socket.socket(socket.AF_UNIX) as listener:
        # The notebook may have set a default timeout.
        listener.settimeout(None)
        listener.bind(_address(os.getpid()))
        listener.listen()
        while True:
            with listener.accept()[0] as client, suppress(OSError):
                client.send(WORKING if _has_working_threads() else b"0", socket.MSG_NOSIGNAL)


def load_ipython_extension(shell: object) -> None:
    if hasattr(shell, "kernel"):
        threading.Thread(target=_serve, name="regent-threads", daemon=True).start()


def with_working_threads(pids: Iterable[int]) -> list[int]:
    """Returns those of the processes that are kernels, and have threads with work."""
    found: list[int] = []
    with ExitStack() as stack:
        clients: dict[int, socket.socket] = {}
        for pid in pids:
            client = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK))
            if client.connect_ex(_address(pid)) == 0:
                clients[pid] = client
        deadline = time.monotonic() + ANSWER_TIMEOUT_S
        for pid, client in clients.items():
            client.settimeout(max(deadline - time.monotonic(), 0))
            with suppress(OSError):
                if client.recv(1) == WORKING:
                    found.append(pid)
    return found
