"""Jupyter's provisioner interface for a kernel that a supervisor owns."""

import asyncio
import os
import signal
from pathlib import Path
from typing import Any, override

from jupyter_client.connect import KernelConnectionInfo
from jupyter_client.provisioning.provisioner_base import KernelProvisionerBase

from regent_jupyter.container import data

from .open_list import kernel_record
from .registry import RECORD_TIMEOUT_S, registry

LOST = -signal.SIGKILL


def additions(env: dict[str, str]) -> dict[str, str]:
    """Returns the variables that differ from the server's environment. The supervisor supplies the rest for its own container."""
    return {name: value for name, value in env.items() if os.environ.get(name) != value}


def start_folder(requested: object, root: str) -> str:
    """Jupyter defaults to the server's working directory. Here that is lost with the container, so the root takes its place."""
    return str(requested) if requested and str(requested) != os.getcwd() else root


class SupervisedProvisioner(KernelProvisionerBase):
    # The next start was not requested by the user, so pages must be told.
    is_recovery = False

    @property
    def _id(self) -> str:
        return str(self.kernel_id)

    @property
    @override
    def has_process(self) -> bool:
        return self._id in registry.records

    @override
    async def pre_launch(self, **kwargs: Any) -> dict[str, Any]:
        manager: Any = self.parent
        self.kernel_spec = manager.kernel_spec
        # The supervisor writes the connection file.
        command = manager.format_kernel_cmd(extra_arguments=kwargs.pop("extra_arguments", []))
        command = [word.replace(os.path.realpath(manager.connection_file), "{connection_file}") for word in command]
        return await super().pre_launch(cmd=command, own_env=additions(kwargs.get("env", {})), **kwargs)

    @override
    async def launch_kernel(self, cmd: list[str], **kwargs: Any) -> KernelConnectionInfo:
        manager: Any = self.parent
        cwd, env = start_folder(kwargs.get("cwd"), manager.parent.root_dir), additions(kwargs["env"])
        sessions = registry.records.get(self._id, kwargs).get("sessions", [])
        # A checkpoint is otherwise restored only in another container. With status 0, the notebook has called exit().
        if self.is_recovery and self.has_process and await self.poll() != 0:
            env["REGENT_RESTORE"] = "1"
        request = {"command": cmd, "cwd": cwd, "env": env, "isRecovery": self.is_recovery}
        self.is_recovery = False
        record = kernel_record(self._id, manager.kernel_name, cwd, kwargs["own_env"], sessions)
        await registry.start(registry.records.get(self._id, {}) | record, request)
        return {}

    @override
    async def poll(self) -> int | None:
        if not self.has_process or registry.is_lost(self._id):
            return LOST
        return (registry.state(self._id) or {}).get("exitCode")

    @override
    async def wait(self) -> int | None:
        while (code := await self.poll()) is None:
            await registry.changes.next()
        return code

    @override
    async def send_signal(self, signum: int) -> None:
        if await self.poll() is None:
            await registry.call(self._id, "signal", {"signal": signum})

    @override
    async def kill(self, restart: bool = False) -> None:
        await self.send_signal(signal.SIGKILL)

    @override
    async def terminate(self, restart: bool = False) -> None:
        await self.send_signal(signal.SIGTERM)

    @override
    async def cleanup(self, restart: bool = False) -> None:
        if not restart:
            await asyncio.wait([registry.remove(self._id)], timeout=RECORD_TIMEOUT_S)

    @override
    def resolve_path(self, path: str) -> str | None:
        # This runs on the event loop, which must not wait for a data folder.
        if data.locate("/", os.path.join(registry.records[self._id]["cwd"], path)):
            return None
        resolved = Path(registry.records[self._id]["cwd"], Path(path).expanduser()).resolve()
        return str(resolved) if resolved.exists() else None
