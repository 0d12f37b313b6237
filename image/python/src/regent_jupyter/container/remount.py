"""
Recovers running processes after the share was remounted.

IPython and login shells re-enter their working directory and keep their state. Open or mapped files cannot be moved to the new mount, so a
kernel, Jupyter server or kernel supervisor that has any is killed and restarted. Other processes are only reported, because
nothing would restart them. Jupyter closes its own log of saves in time (versions/upkeep.py).
"""

import importlib
import logging
import os
import select
import signal
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from .share import SHARE, is_outage
from .stale_mount import MOUNTINFO, StaleProcess, mounts, remounted_data_path, stale_processes, stale_target

RETRY_S = 0.1
# Time for processes to recover by themselves, and to close the files of a failed operation.
GRACE_S = 2
# In the command line of every kernel and of the spare.
KERNEL_ARGUMENT = b"/run/regent/jupyter/kernel-"
JUPYTER_ARGUMENT = b"\0/usr/lib/regent/python/regent_standby.py\0--config="


def after_each_remount(recover: Callable[[], None]) -> None:
    """Calls `recover` in a thread after every change of the mounts, once the share is mounted."""

    def watch() -> None:
        with open(MOUNTINFO, "rb") as mountinfo:
            changes = select.poll()
            changes.register(mountinfo, select.POLLPRI)
            # This notes which mounts are data folders.
            mounts()
            while changes.poll():
                while not os.path.ismount(SHARE):
                    time.sleep(RETRY_S)
                with suppress(OSError):
                    recover()

    threading.Thread(target=watch, name="regent-remount", daemon=True).start()


def _reenter_working_directory() -> None:
    # An import during the outage may have cached a folder on the share as missing.
    importlib.invalidate_caches()
    if cwd := remounted_data_path("/proc/self/cwd", mounts()):
        os.chdir(cwd)
    while cwd := stale_target("/proc/self/cwd", mounts()):
        try:
            os.chdir(cwd)
        except OSError as error:
            if isinstance(error, FileNotFoundError | NotADirectoryError | PermissionError) and not is_outage(error):
                return
            time.sleep(RETRY_S)


def load_ipython_extension(_shell: object) -> None:
    after_each_remount(_reenter_working_directory)


def watch_container(log: logging.Logger) -> None:
    """
    Recovers or reports the processes on the old mount after each remount. Called by the kernel supervisor, which runs as the notebook user
    in every container.
    """

    def recover() -> None:
        for process in stale_processes():
            if process.name == "bash":
                with suppress(OSError):
                    # Handled in /etc/profile.d/regent-remount.sh. Other shells ignore this signal.
                    os.kill(process.pid, signal.SIGURG)
        time.sleep(GRACE_S)
        for process in sorted(stale_processes(), key=lambda process: process.pid == os.getpid()):
            with suppress(OSError):
                _restart_or_report(process, log.warning)

    after_each_remount(recover)


def _restart_or_report(process: StaleProcess, warn: Callable[[str], None]) -> None:
    command = Path(f"/proc/{process.pid}/cmdline").read_bytes()
    is_kernel = KERNEL_ARGUMENT in command and os.getsid(process.pid) == process.pid
    is_ipython = is_kernel and (b"regent_jupyter.kernels.spare" in command or b"ipykernel" in command)
    if not process.files and (is_ipython or command == b"/bin/bash\0-l\0"):
        # It is busy or waiting for input, and re-enters its directory before it runs the next command.
        return
    if is_kernel or JUPYTER_ARGUMENT in command or process.pid == os.getpid():
        warn(f"{process.describe()}; restarting it")
        os.kill(process.pid, signal.SIGKILL)
        return
    message = f"{process.describe()}; restart it"
    warn(message)
    terminal = os.readlink(f"/proc/{process.pid}/fd/2")
    if terminal.startswith("/dev/pts/"):
        with open(os.open(terminal, os.O_WRONLY | os.O_NOCTTY | os.O_NONBLOCK), "w") as output:
            output.write(f"\r\nregent: {message}\r\n")
