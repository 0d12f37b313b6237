"""
How Jupyter starts a kernel here: expendable before all else, with the user's own packages, and its end by force reported. A process that
has imported what each kernel imports forks them, so that they start at once.
"""

import asyncio
import ctypes
import datetime
import json
import os
import select
import signal
import subprocess
import sys

from jupyter_client.launcher import launch_kernel
from jupyter_client.provisioning import LocalProvisioner

REPORTS = "/run/regent/jupyter/events.jsonl"
ROOT = "/mnt/regent/share/notebooks/"
USER_PYTHON = "/shared/home/python/bin/python"
USER_PACKAGES = f"/shared/home/python/lib/python3.{sys.version_info.minor}/site-packages"
EXPENDABLE = "/usr/lib/regent/expendable"
# How often it is looked at: one that has ended, or that has not imported what the user has now, is replaced.
LOOK_EVERY_S = 10
# Checking the packages costs a dozen lookups on every replica, so it is rarer until the first kernel starts. Each fork checks them too.
UNUSED_LOOKS_PER_CHECK = 6
# One that has not finished importing answers later.
FORKS_WITHIN_S = 10
# prctl(2)
PR_SET_CHILD_SUBREAPER = 36
libc = ctypes.CDLL(None)
COUNTERS = ("/sys/fs/cgroup/memory.events", "/sys/fs/cgroup/memory/memory.oom_control")


def processes_ended_for_memory():
    """How many the kernel has ended in this container for lack of memory; None where it does not say (cgroups 2 and 1)."""
    for path in COUNTERS:
        try:
            with open(path) as counters:
                for line in counters:
                    name, _, value = line.partition(" ")
                    if name == "oom_kill":
                        return int(value)
        except (OSError, ValueError):
            pass
    return None


class ForkServer:
    """Forks kernels that have already done most of what a kernel does when it begins; see regent_forkserver.py."""

    _running = None
    _is_used = False
    _one_at_a_time = asyncio.Lock()

    def __init__(self):
        self._packages = self._changed_at()
        # Its last words are those of a kernel's command, by which the kernels of a Jupyter that was killed are found.
        command = [EXPENDABLE, USER_PYTHON, "-m", "regent_forkserver", "-f", "/run/regent/jupyter/kernel-forked"]
        self._process = launch_kernel(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    @classmethod
    async def keep(cls):
        """Has one run, for as long as this process does. A share that hangs holds up no other work."""
        while True:
            async with cls._one_at_a_time:
                try:
                    await asyncio.to_thread(cls._start)
                except OSError:
                    # The share is away, or no process can be started: without one each kernel is started like any other.
                    pass
            for _ in range(UNUSED_LOOKS_PER_CHECK):
                await asyncio.sleep(LOOK_EVERY_S)
                if cls._is_used or cls._running is None or cls._running._process.poll() is not None:
                    break

    @classmethod
    def _start(cls):
        """Unless one runs that has imported what the user has now."""
        if cls._running is not None and not cls._running._is_of_use():
            cls._running._end()
            cls._running = None
        if cls._running is None and os.access(USER_PYTHON, os.X_OK):
            cls._running = cls()

    @classmethod
    async def fork(cls, arguments, env, cwd):
        """The kernel's process, or None where it has to be started like any other."""
        cls._is_used = True
        async with cls._one_at_a_time:
            server = cls._running
            return None if server is None else await asyncio.to_thread(server._fork, arguments, env, cwd)

    def _is_of_use(self):
        return self._process.poll() is None and self._packages == self._changed_at()

    def _end(self):
        self._process.kill()
        self._process.communicate()

    def _fork(self, arguments, env, cwd):
        if not self._is_of_use():
            return None
        order = json.dumps({"argv": arguments, "env": env, "cwd": cwd}).encode() + b"\n"
        # The kernel is an orphan for a moment. This process takes it on, as it would have been its own.
        libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        try:
            self._process.stdin.write(order)
            self._process.stdin.flush()
            readable, _, _ = select.select([self._process.stdout], [], [], FORKS_WITHIN_S)
            pid = self._process.stdout.readline() if readable else b""
            if pid:
                return ForkedProcess(int(pid))
        except OSError:
            pass
        finally:
            libc.prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
        # A kernel that it would still fork has no notebook.
        self._end()
        return None

    @staticmethod
    def _changed_at():
        try:
            return os.stat(USER_PACKAGES).st_mtime_ns
        except OSError:
            return None


class ForkedProcess:
    """What LocalProvisioner needs of subprocess.Popen, for a child that this process did not start itself."""

    stdin = stdout = stderr = None

    def __init__(self, pid):
        self.pid = pid
        self.returncode = None

    def poll(self):
        return self._look(os.WNOHANG)

    def wait(self):
        return self._look(0)

    def _look(self, options):
        if self.returncode is None:
            ended, status = os.waitpid(self.pid, options)
            if ended:
                self.returncode = os.waitstatus_to_exitcode(status)
        return self.returncode

    def send_signal(self, signum):
        if self.poll() is None:
            os.kill(self.pid, signum)

    def terminate(self):
        self.send_signal(signal.SIGTERM)

    def kill(self):
        self.send_signal(signal.SIGKILL)


class RegentProvisioner(LocalProvisioner):
    # One count for the whole container: each end explains one kernel.
    explained = 0

    _notebook = ""
    _asked_to_end = False
    _ended_before = None

    async def launch_kernel(self, cmd, **kwargs):
        self._notebook = (kwargs.get("env") or {}).get("JPY_SESSION_NAME", "").removeprefix(ROOT)
        self._asked_to_end = False
        self._ended_before = processes_ended_for_memory()
        if cmd[0] == sys.executable and os.access(USER_PYTHON, os.X_OK):
            if cmd[1:3] == ["-m", "ipykernel_launcher"] and await self._fork(cmd[2:], **kwargs):
                return self.connection_info
            cmd = [USER_PYTHON, *cmd[1:]]
        return await super().launch_kernel([EXPENDABLE, *cmd], **kwargs)

    async def _fork(self, arguments, env=None, cwd=None, **_):
        self.cwd = str(cwd or os.getcwd())
        self.process = await ForkServer.fork(arguments, dict(env or os.environ), self.cwd)
        if self.process is None:
            return False
        # It leads a session of its own.
        self.pid = self.pgid = self.process.pid
        return True

    async def send_signal(self, signum):
        if signum in (signal.SIGKILL, signal.SIGTERM):
            self._asked_to_end = True
        await super().send_signal(signum)

    async def poll(self):
        exit_code = await super().poll()
        if exit_code == -signal.SIGKILL and not self._asked_to_end:
            self._asked_to_end = True
            self._report()
        return exit_code

    def _report(self):
        ended = processes_ended_for_memory()
        for_memory = None
        if ended is not None and self._ended_before is not None:
            explained = max(RegentProvisioner.explained, self._ended_before)
            for_memory = ended > explained
            if for_memory:
                RegentProvisioner.explained = explained + 1
        at = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        line = json.dumps({"kernelOf": self._notebook, "outOfMemory": for_memory, "at": at})
        try:
            with open(REPORTS, "a") as reports:
                reports.write(line + "\n")
        except OSError as error:
            self.log.warning("a kernel's end is not reported: %s", error)
