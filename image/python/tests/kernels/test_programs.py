"""Which processes count as a user's work. The real cases in a container are in test/cluster/rig/work.test.ts."""

import os
import signal
import subprocess
import time

import pytest

from regent_jupyter.kernels.programs import Owners, running_programs


@pytest.fixture
def shell():
    """A shell that waits for input."""
    with subprocess.Popen(["bash", "--norc", "-o", "vi"], stdin=subprocess.PIPE, bufsize=0, start_new_session=True) as process:
        yield process
        os.killpg(process.pid, signal.SIGKILL)


def assert_programs(owners, place, expected):
    """Waits for several equal results in a row, because a shell is briefly busy when it starts or reads a line."""
    deadline, found = time.monotonic() + 30, []
    while found[-5:] != [expected] * 5:
        assert time.monotonic() < deadline, found[-1]
        found.append([label.removesuffix(f" in {place}") for label in running_programs(owners) if label.endswith(f" in {place}")])


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("true", []),
        ("bash --norc", []),
        ("sleep 900", ["sleep"]),
        ("sleep 900 &", ["sleep"]),
        ("sleep 900 & until grep -q sleep /proc/$!/comm; do :; done; kill -STOP $!", ["sleep"]),
        ("exec sleep 900", ["sleep"]),
        ("sleep 900 | cat", ["sleep", "cat"]),
        ("sh -c 'sleep 900; true'", ["sleep"]),
        ("while :; do :; done", ["bash"]),
        ("(read -r line; true)", ["bash"]),
        ("exec bash --norc -c 'read -r line; true'", ["bash"]),
    ],
)
def test_everything_in_a_terminal_but_an_idle_shell_is_work(shell, line, expected):
    shell.stdin.write(f"{line}\n".encode())
    assert_programs(Owners(-1, {shell.pid: "terminal 1"}, ()), "terminal 1", expected)


def test_an_adopted_process_is_work_but_the_child_of_a_job_is_not(shell, tmp_path):
    (tmp_path / "worker").symlink_to("/bin/sleep")
    shell.stdin.write(f"{tmp_path}/worker 900\n".encode())
    assert_programs(Owners(-1, {}, {shell.pid}), "an SSH login", ["worker"])
    assert "worker in the background" in running_programs(Owners(shell.pid, {}, ()))
    assert "worker in the background" not in running_programs(Owners(os.getpid(), {shell.pid: None}, ()))
