"""Real kernels for the checkpoint tests. A new hostname stands for a new container. test/jupyter uses this without pytest."""

import ast
import json
import os
import re
import signal
import subprocess
import sys
import time
import uuid
from contextlib import suppress
from pathlib import Path

from jupyter_client.blocking.client import BlockingKernelClient

TIMEOUT_S = 240
LOAD = "%load_ext regent"
# While ~/hold exists, a snapshot stops before its first write and creates ~/held, as on a slow share.
GATE = """
import os, time
def install_gate():
    from regent_checkpoint.writer import Writer
    def write(self, batch, real=Writer.write):
        while os.path.exists("hold"):
            open("held", "w").close()
            time.sleep(0.05)
        real(self, batch)
    setattr(Writer, "write", write)
install_gate()
"""
REDUCES = """
import os, time
class Reduces:
    def __init__(self, reduce): self.reduce = reduce
    def __reduce__(self): return self.reduce()
"""
# A prelude after which the notebook's classes stand for those of a tested library, whose pickling code runs after every cell.
TRUST_NOTEBOOK = "import regent_checkpoint.hooks as hooks; hooks.TESTED_PACKAGES.add('__main__')\n"


class KernelDiedError(Exception):
    pass


class Launcher:
    """A process that forks kernels, which therefore share its hash seed and addresses. See checkpoint_launcher.py."""

    def __init__(self, python=sys.executable, **options):
        command = [python, "-Xfrozen_modules=off", str(Path(__file__).with_name("checkpoint_launcher.py"))]
        environment = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "OPENBLAS_NUM_THREADS": "1"}
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment, **options)

    def launch(self, **order):
        print(json.dumps(order), file=self.process.stdin, flush=True)
        return int(self.process.stdout.readline())

    def close(self):
        self.process.communicate()


class Node:
    """The files that a container's kernels see, below `root`."""

    def __init__(self, root, launcher):
        self.root, self.launcher = root, launcher
        self.home = root / "shared/home"
        self.folder = self.home / ".regent/variables"
        self.hold, self.held = self.home / "hold", self.home / "held"
        # Variables for each kernel, and code that it runs before IPython starts.
        self.environment, self.prelude = {}, ""
        self.is_supervised = True
        self.id = uuid.uuid4().hex
        self._kernels = []
        for folder in (self.home, root / "tmp", root / "etc/regent"):
            folder.mkdir(parents=True, exist_ok=True)
        self.replace_container()

    def replace_container(self):
        self.hostname = f"{self.id}-{uuid.uuid4().hex[:8]}"

    def enable_for_all(self):
        (self.root / "etc/regent/checkpoints").write_text("all")

    def install(self, name, data):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_bytes(data)

    def chunks(self):
        return {path: path.stat().st_mtime_ns for path in self.folder.glob("*/" + "?" * 64)}

    def kernel(self, *cells, kernel_id="notebook"):
        """Starts a kernel and runs the cells. Its `output` is what they printed."""
        kernel = Kernel(self, kernel_id)
        self._kernels.append(kernel)
        kernel.start()
        kernel.output = "".join(map(kernel.run, cells))
        return kernel

    def close(self):
        for kernel in self._kernels:
            kernel.kill()
        # Store.local_path() ignores TMPDIR.
        for path in Path("/tmp").glob(f"regent-{self.id}-*"):
            path.unlink()


class Kernel:
    def __init__(self, node, kernel_id):
        self._node, self._id, self._pid = node, kernel_id, None

    def start(self, **environment):
        node = self._node
        # Abstract sockets need neither a free port nor a short path.
        info = {"transport": "ipc", "ip": f"@regent-test-{uuid.uuid4().hex}", "key": uuid.uuid4().hex, "is_supervised": node.is_supervised}
        info |= {f"{name}_port": port for port, name in enumerate(("shell", "iopub", "stdin", "control", "hb"), 1)}
        connection = node.root / f"tmp/kernel-{self._id}.json"
        connection.unlink(missing_ok=True)
        connection.write_text(json.dumps(info))
        os.chown(connection, node.home.stat().st_uid, -1)
        environment |= {"HOME": str(node.home), "TMPDIR": str(node.root / "tmp"), **node.environment}
        order = {"root": str(node.root), "hostname": node.hostname, "connection": str(connection), "prelude": node.prelude}
        self._pid = node.launcher.launch(environment=environment, **order)
        self.client = BlockingKernelClient()
        self.client.load_connection_info(info)
        self.client.start_channels(hb=False)
        until(self._is_ready)

    def _is_ready(self):
        with suppress(RuntimeError):
            self.client.wait_for_ready(timeout=2)
            return True
        if not self._is_alive():
            raise KernelDiedError
        return False

    def _is_alive(self):
        return Path(f"/proc/{self._pid}").exists()

    def kill(self):
        """Also kills its helper processes."""
        if self._pid:
            with suppress(ProcessLookupError):
                os.killpg(self._pid, signal.SIGKILL)
            self.client.stop_channels()
            until(lambda: not self._is_alive())
            self._pid = None

    def interrupt(self):
        os.killpg(self._pid, signal.SIGINT)

    def wait_for_exit(self):
        until(lambda: not self._is_alive())

    def fail_over(self):
        """Returns the report of the restore."""
        self.kill()
        return self.start_elsewhere()

    def restart_after_crash(self):
        """Returns the report of the restore. The server sets this variable for a kernel that it did not stop."""
        self.kill()
        self.start(REGENT_RESTORE="1")
        return self.run("pass")

    def start_elsewhere(self):
        self._node.replace_container()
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

    def probe(self, line):
        """Runs statements that are separated by "; ", and returns the repr of the last one. Does not count as a cell."""
        statements, _, expression = line.rpartition("; ")
        return self.run(f"{statements}\nprint(repr(({expression})))", silent=True).removesuffix("\n")

    def save(self):
        return self.value("__import__('regent').save()")

    def start_move(self):
        """Starts the save that precedes a planned move. Returns a function that reads the unsaved variables, or None at first."""
        report = self._node.root / f"tmp/report-{uuid.uuid4().hex}.json"
        self.client.execute(f"__import__('regent').session().save_for_move({str(report)!r})", silent=True, stop_on_error=False)
        return lambda: json.loads(report.read_text()) if report.exists() else None

    def save_for_move(self):
        unsaved = self.start_move()
        self.run("", silent=True)
        return unsaved()

    def debug(self, command, **arguments):
        """Sends a request as JupyterLab's debugger does."""
        content = {"type": "request", "seq": 1, "command": command, "arguments": arguments}
        self.client.control_channel.send(self.client.session.msg("debug_request", content))
        reply = self.client.get_control_msg(timeout=TIMEOUT_S)["content"]
        assert reply["success"], reply
        return reply.get("body")

    def status(self):
        """What the status bar would show. regent.FOLDER must be the node's folder."""
        from regent_checkpoint.status import read_status

        return read_status(self._id)

    def wait_for_status(self, state):
        """Returns the problems."""
        return until(lambda: (status := self.status())["state"] == state and status)["problems"]

    def wait_for_background_save(self):
        until(lambda: self.value("all(thread.name != 'regent-checkpoint' for thread in __import__('threading').enumerate())"))


def reasons(output, label="not restored"):
    """The reason for each name that a kernel's output lists."""
    lines = re.findall(rf"^regent: {label}: (.*?) \((.*)\)$", output, re.MULTILINE)
    return {name: reason for names, reason in lines for name in names.split(", ")}


def listed(output, label="not restored"):
    return set(reasons(output, label))


def until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not (result := condition()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)
    return result
