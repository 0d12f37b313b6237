"""
exit_guard INIT TINI: kills the services and kernels as soon as one of these two processes exits.

Under the Mesos containerizer, PID 1 is the executor. It reports the task as terminal, and exits about a second later. By then the daemon
has started Jupyter in another container.
"""

import os
import select
import signal
import sys
from contextlib import suppress

KILL_KERNELS = "/etc/service/kernels/finish"


def main(init: int, tini: int) -> None:
    # Mesos stops a task by sending SIGTERM to all of its processes.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    os.setsid()
    with suppress(ProcessLookupError):
        select.select([os.pidfd_open(init), os.pidfd_open(tini)], [], [])
    # tini gives init its own process group, which all services inherit.
    with suppress(ProcessLookupError):
        os.killpg(init, signal.SIGKILL)
    os.execv(KILL_KERNELS, [KILL_KERNELS])


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
