"""
Starts kernel processes. One spare process is kept that has done the imports of a kernel, and becomes the next one. It is used once instead
of being forked, because forked kernels would share their hash seed.
"""

import asyncio
import codecs
import json
import os
import signal
import subprocess
import sys
import threading
from contextlib import suppress
from typing import IO, Any, NamedTuple

from regent_jupyter.container.secrets import NAMES_VARIABLE, Masker
from regent_jupyter.container.share import wait_for_mount
from regent_jupyter.container.tasks import spawn
from regent_jupyter.packages import layout

from ..user_python import EXPENDABLE, USER_PYTHON, user_command
from .children import Child, Children, environment, existing_folder

# container/remount.py recognizes kernels by the last argument.
SPARE = [EXPENDABLE, USER_PYTHON, "-m", "regent_jupyter.kernels.spare", "-f", "/run/regent/jupyter/kernel-spare"]
IPYKERNEL = [USER_PYTHON, "-m", "ipykernel_launcher"]
# Any other variable might have changed how the interpreter starts.
LATE_VARIABLES = {"JPY_SESSION_NAME", "REGENT_RESTORE"}
CHECK_EVERY_S = 10
# Checking the packages costs several lookups on every replica, so it is rarer until the first kernel starts.
UNUSED_CHECK_EVERY_S = 60
# The new kernel has the CPU first.
REPLACE_AFTER_S = 0.5
MOUNT_TIMEOUT_S = 30

# The manifest on the share, and the modification time of the local copy.
Version = tuple[bytes, int]


class Spare(NamedTuple):
    child: Child
    environment: dict[str, str]
    packages_version: Version | None


def _packages_version() -> Version | None:
    try:
        return layout.read_manifest(), os.stat(f"{layout.VENV}/{layout.SITE_PACKAGES}").st_mtime_ns
    except OSError:
        return None


def _kernel_environment(additions: dict[str, str]) -> dict[str, str]:
    return environment(additions) | {"JPY_PARENT_PID": str(os.getpid())}


def _log_masked(pipe: IO[bytes], env: dict[str, str]) -> None:
    stream = Masker.current(env).stream()
    with pipe:
        for text in codecs.iterdecode(iter(lambda: os.read(pipe.fileno(), 1 << 16), b""), "utf-8", "replace"):
            # A full log must not close the kernel's pipe.
            with suppress(OSError):
                print(stream.feed(text), end="", file=sys.stderr, flush=True)
    print(stream.flush(), end="", file=sys.stderr, flush=True)


class Launcher:
    def __init__(self, children: Children) -> None:
        self._children = children
        self._spare: Spare | None = None
        self._is_used = False
        # False after a spare has died, until one survives a check: the user's packages may break it.
        self._can_preload = True
        self._wishes = 0
        self._check_now = asyncio.Event()
        spawn(self._keep_spare())

    def wish_for_spare(self, change: int) -> None:
        """
        Adjusts the number of requests for a spare kernel. A spare is kept while this container's Jupyter runs, so `--standby cold` saves
        its memory too.
        """
        self._wishes += change
        if change > 0:
            self._check_now.set()

    async def launch(self, command: list[str], additions: dict[str, str], cwd: str) -> Child:
        self._is_used = True
        # Otherwise the kernel would start in another folder.
        await asyncio.to_thread(wait_for_mount, MOUNT_TIMEOUT_S)
        command, cwd, version = await asyncio.to_thread(lambda: (user_command(command), existing_folder(cwd), _packages_version()))
        env = _kernel_environment(additions)
        asyncio.get_running_loop().call_later(REPLACE_AFTER_S, self._check_now.set)
        if command[:3] == IPYKERNEL and additions.keys() <= LATE_VARIABLES:
            # Even a spare that has only just started is faster, because it makes fewer lookups on the share.
            spare = self._take_spare(version) or (await self._start_spare(version) if self._can_preload else None)
            if spare and (orders := spare.child.process.stdin):
                with suppress(OSError), orders:
                    orders.write(json.dumps({"arguments": command[3:], "env": env, "cwd": cwd}).encode())
                    return spare.child
        return await self._start([EXPENDABLE, *map(os.path.expanduser, command)], env=env, cwd=cwd, stdin=subprocess.DEVNULL)

    async def _start(self, command: list[str], env: dict[str, str], **options: Any) -> Child:
        """Starts a kernel, and keeps its secrets out of the container's log, to which ipykernel copies the output of subprocesses."""
        if NAMES_VARIABLE in env:
            options |= {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE}
        child = await self._children.start(command, env=env, **options)
        if pipe := child.process.stderr:
            threading.Thread(target=_log_masked, args=(pipe, env), name="kernel-log", daemon=True).start()
        return child

    def _take_spare(self, version: Version | None) -> Spare | None:
        """Takes the spare kernel, if there is one. Kills it and returns None if it is out of date."""
        spare, self._spare = self._spare, None
        if spare and (spare.child.exited.done() or (spare.environment, spare.packages_version) != (_kernel_environment({}), version)):
            spare.child.signal(signal.SIGKILL)
            return None
        return spare

    async def _start_spare(self, version: Version | None) -> Spare:
        env = _kernel_environment({})
        return Spare(await self._start(SPARE, env=env, stdin=subprocess.PIPE, bufsize=0), env, version)

    async def _keep_spare(self) -> None:
        while True:
            with suppress(TimeoutError):
                is_urgent = self._is_used or self._spare is None
                await asyncio.wait_for(self._check_now.wait(), CHECK_EVERY_S if is_urgent else UNUSED_CHECK_EVERY_S)
            self._check_now.clear()
            # Without a spare, kernels only start more slowly.
            with suppress(OSError):
                await self._renew_spare()

    async def _renew_spare(self) -> None:
        version = await asyncio.to_thread(_packages_version) if self._wishes else None
        self._spare = self._take_spare(version)
        self._can_preload |= self._spare is not None
        if self._spare is None and version is not None:
            self._spare = spare = await self._start_spare(version)
            spare.child.exited.add_done_callback(lambda _: self._forget(spare.child))

    def _forget(self, child: Child) -> None:
        if self._spare and self._spare.child is child:
            self._spare, self._can_preload = None, False
            asyncio.get_running_loop().call_later(CHECK_EVERY_S, self._check_now.set)
