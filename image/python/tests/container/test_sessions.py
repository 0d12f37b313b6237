"""regent_sessions.py kills the processes that Jupyter's kernels and terminals have started, when Jupyter exits."""

import os
import signal
import subprocess
import time
from contextlib import suppress

import psutil
import pytest

import regent_sessions

# A shell that stands for Jupyter starts a terminal, whose background job has a process group of its own.
JUPYTER = "setsid bash --norc -c 'set -m; sleep 600 & echo $$ $!; wait' & wait"


@pytest.fixture
def started():
    """The processes in this list are killed after the test."""
    processes = []
    yield processes
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            process.kill()


def is_running(process):
    with suppress(psutil.NoSuchProcess):
        return process.status() not in (psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD)
    return False


def test_a_background_job_of_a_terminal_is_killed_when_jupyter_exits_and_unrelated_processes_survive(started):
    other = subprocess.Popen(["sleep", "600"], start_new_session=True)
    started.append(psutil.Process(other.pid))
    with subprocess.Popen(["sh", "-c", JUPYTER], stdout=subprocess.PIPE) as jupyter:
        shell, job = (psutil.Process(int(pid)) for pid in jupyter.stdout.readline().split())
        started += [shell, job]
        sessions = regent_sessions.sessions_of(jupyter.pid)
        jupyter.kill()
    assert sessions == {shell.pid} and os.getpgid(job.pid) != shell.pid

    regent_sessions.end(sessions)

    deadline = time.monotonic() + 60
    while is_running(shell) or is_running(job):
        assert time.monotonic() < deadline
        time.sleep(0.01)
    other.terminate()
    assert other.wait() == -signal.SIGTERM
