"""The threads that save variables. They neither stop at a breakpoint nor print into the notebook."""

import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any, cast

_stack_size_lock = threading.Lock()


class UntracedThread(threading.Thread):
    """debugpy neither lists nor pauses it."""

    pydev_do_not_trace = is_pydev_daemon_thread = True


def start_thread(name: str, target: Callable[..., object], *arguments: object) -> None:
    with _stack_size_lock:
        # Before Python 3.12, only the recursion limit stops the pickler, and a notebook may have raised it.
        before = threading.stack_size(min(max(16 << 20, sys.getrecursionlimit() << 10), 1 << 30))
        try:
            UntracedThread(target=target, args=arguments, name=name, daemon=True).start()
        finally:
            threading.stack_size(before)


def mute_threads() -> None:
    """Discards what pickling code prints. Each save calls this, because IPython undoes a change that was made during a cell."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(AttributeError):
            if not isinstance(stream.write, _Muted):
                cast(Any, stream).write = _Muted(stream.write)


class _Muted:
    def __init__(self, write: Callable[[str], int]) -> None:
        self._write = write

    def __call__(self, text: str) -> int:
        return len(text) if isinstance(threading.current_thread(), UntracedThread) else self._write(text)
