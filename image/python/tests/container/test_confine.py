"""`confine` is the seccomp wrapper of a container's processes. It needs no privileges, so it runs directly on the host."""

import platform
import subprocess
import sys
from pathlib import Path

import pytest
from support.installation import ROOTFS

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the probe uses the system call numbers of x86-64")
CONFINE = [sys.executable, "-ISE", ROOTFS / "usr/lib/regent/confine"]
PROBE = [sys.executable, "-IS", Path(__file__).with_name("confine_probe.py")]


def lines(*command):
    return subprocess.check_output(command, text=True).splitlines()


def test_a_confined_process_has_a_filter_no_new_privileges_and_a_limit_of_open_files():
    *status, open_files = lines(*CONFINE, "sh", "-c", 'grep -E "^(Seccomp|NoNewPrivs):" /proc/self/status; ulimit -Hn')
    assert status == ["NoNewPrivs:\t1", "Seccomp:\t2"]
    assert int(open_files) <= 16_384


def test_system_calls_of_container_escapes_are_refused_but_threads_and_subprocesses_work():
    assert lines(*CONFINE, *PROBE) == ["io_uring refused", "keys refused", "namespace refused", "hypervisor refused", "threads", "programs"]
    assert "io_uring open" in lines(*PROBE)
