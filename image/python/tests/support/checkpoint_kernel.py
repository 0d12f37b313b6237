"""Real kernels, and the container limits that the scenarios need. A new hostname stands for a new container."""

import ast
import ctypes
import os
import re
import socket
import sys
import time
import uuid
import venv
from contextlib import contextmanager
from pathlib import Path

from jupyter_client.manager import KernelManager

HOME = Path("/shared/home")
FOLDER = HOME / ".regent/variables"
TIMEOUT_S = 240

sys.path.append("/usr/lib/regent/python")


class Kernel:
    def __init__(self, *cells, kernel_id="notebook", cgroup=None, python=sys.executable):
        self._id, self._cgroup, self._python = kernel_id, cgroup, python
        self.start()
        self.output = "".join(map(self.run, cells))

    def start(self, **environment):
        connection = f"/tmp/kernel-{self._id}.json"
        self._manager = KernelManager(connection_file=connection)
        self._manager.kernel_spec.argv[0] = self._python

        def enter():
            if self._cgroup:
                (self._cgroup / "cgroup.procs").write_text("0")
            os.chown(connection, 1000, 1000)
            os.setuid(1000)

        self._manager.start_kernel(cwd=HOME, env={**os.environ, "HOME": str(HOME), **environment}, preexec_fn=enter)
        self.client = self._manager.client()
        self.client.start_channels(hb=False)
        self.client.wait_for_ready(TIMEOUT_S)

    def kill(self):
        self.client.stop_channels()
        self._manager.shutdown_kernel(now=True)

    def fail_over(self):
        """Returns the report of the restore."""
        self.kill()
        return self.start_elsewhere()

    def start_elsewhere(self):
        socket.sethostname(uuid.uuid4().hex)
        self.start()
        return self.run("pass")

    def run(self, code, **options):
        """Returns what the cell printed."""
        printed = []
        reply = self.client.execute_interactive(
            code, timeout=TIMEOUT_S, output_hook=lambda message: printed.append(message["content"].get("text", "")), **options
        )["content"]
        assert reply["status"] == "ok", f"{code}\n{reply.get('ename')}: {reply.get('evalue')}"
        assert "Error in callback" not in "".join(printed), printed
        return "".join(printed)

    def value(self, expression):
        """Does not count as a cell."""
        return ast.literal_eval(self.run(f"print(repr(({expression})))", silent=True))

    def save(self):
        return self.value("__import__('regent').save()")

    def debug(self, command, **arguments):
        """Sends a request as JupyterLab's debugger does."""
        content = {"type": "request", "seq": 1, "command": command, "arguments": arguments}
        self.client.control_channel.send(self.client.session.msg("debug_request", content))
        reply = self.client.get_control_msg(timeout=TIMEOUT_S)["content"]
        assert reply["success"], reply
        return reply.get("body")

    def wait_for_status(self, state):
        """Returns the problems that the status bar would show."""
        from regent_checkpoint.status import read_status

        until(lambda: read_status(self._id)["state"] == state)
        return read_status(self._id)["problems"]

    def wait_for_background_save(self):
        until(lambda: self.value("all(thread.name != 'regent-checkpoint' for thread in __import__('threading').enumerate())"))


def own_environment():
    """Returns the Python and the packages of a virtual environment that has ipykernel, but no cloudpickle."""
    venv.create("/tmp/own", symlinks=True)
    packages = next(Path("/tmp/own").glob("lib/*/site-packages"))
    for entry in Path(sys.prefix).glob("lib/*/site-packages/*"):
        if not entry.name.startswith("cloudpickle"):
            (packages / entry.name).symlink_to(entry)
    return "/tmp/own/bin/python", packages


def listed(output, label="not restored"):
    return {name for names in re.findall(rf"^regent: {label}: (.*?) \(", output, re.MULTILINE) for name in names.split(", ")}


def equal(actual, expected):
    assert actual == expected, f"{actual!r} != {expected!r}"


def until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)


def mount(source, target, kind="", options="", flags=0):
    os.makedirs(target, exist_ok=True)
    if ctypes.CDLL(None, use_errno=True).mount(*map(os.fsencode, (source, target, kind)), flags, options.encode()):
        raise OSError(ctypes.get_errno(), f"cannot mount {target}")


@contextmanager
def kernel_with_memory_limit(mib):
    """Its cgroup is visible where Docker shows it. Fails if the OOM killer acts."""
    is_version_1 = ":memory:" in Path("/proc/self/cgroup").read_text()
    group = Path("/run/cgroup", f"regent-checkpoint-{uuid.uuid4().hex}")
    mount("cgroup", group.parent, "cgroup" if is_version_1 else "cgroup2", "memory" if is_version_1 else "")
    if not is_version_1:
        (group.parent / "cgroup.subtree_control").write_text("+memory")
    group.mkdir()
    kernel = None
    try:
        (group / ("memory.limit_in_bytes" if is_version_1 else "memory.max")).write_text(str(mib << 20))
        bind = 4096
        mount(group, "/sys/fs/cgroup/memory" if is_version_1 else "/sys/fs/cgroup", flags=bind)
        yield (kernel := Kernel(cgroup=group))
        assert "oom_kill 0" in (group / ("memory.oom_control" if is_version_1 else "memory.events")).read_text()
    finally:
        if kernel:
            kernel.kill()
        until(lambda: not (group / "cgroup.procs").read_text())
        group.rmdir()
