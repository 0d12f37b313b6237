"""
What a Jupyter has started: its kernels and terminals, each of which leads a session, and all that was started in those sessions. A job that
a terminal has put into the background is in a process group of its own, but in the same session.
"""

import glob
import os
import signal
from collections.abc import Iterable
from contextlib import suppress


def sessions_of(jupyter):
    """Process ids of the sessions' leaders; `jupyter` is a process id."""
    leaders = set()
    for path in glob.glob(f"/proc/{jupyter}/task/*/children"):
        try:
            with open(path) as pids:
                leaders.update(map(int, pids.read().split()))
        except OSError:
            # A thread that has just ended.
            pass
    return leaders


def signal_all(pids: Iterable[int], number: int) -> None:
    for pid in pids:
        with suppress(OSError):
            os.kill(pid, number)


def end(leaders):
    """At once. The groups of the leaders go first, each as a whole, so that none of them can start anything more."""
    for leader in leaders:
        try:
            os.killpg(leader, signal.SIGKILL)
        except OSError:
            pass
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/stat") as file:
                # The name, in parentheses, may have spaces; then come state, parent, group and session (proc(5)).
                session = int(file.read().rpartition(")")[2].split()[3])
            if session in leaders:
                os.kill(int(pid), signal.SIGKILL)
        except (OSError, ValueError, IndexError):
            # It has just ended.
            pass
