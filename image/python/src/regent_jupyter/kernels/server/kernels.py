"""Jupyter's kernel managers, without ZeroMQ sockets of their own."""

import asyncio
import os
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any, override

from jupyter_client.ioloop.restarter import AsyncIOLoopKernelRestarter
from jupyter_server.prometheus.metrics import KERNEL_CURRENTLY_RUNNING_TOTAL
from jupyter_server.services.kernels.kernelmanager import AsyncMappingKernelManager, ServerKernelManager
from tornado.web import HTTPError
from traitlets import default

from regent_jupyter.container import data
from regent_jupyter.container.tasks import spawn

from ..link import Json
from . import variables
from .client import RelayedClient
from .provisioner import SupervisedProvisioner
from .registry import registry

ASK_TIMEOUT_S = 5


class Channel:
    """Stands in for a socket or stream. `send` gets a message without its routing prefix and signature."""

    def __init__(self, name: str, send: Callable[[str, list[bytes]], object]) -> None:
        self.channel = name
        self._send = send

    def send_multipart(self, frames: list[bytes], *_flags: Any, **_options: Any) -> None:
        self._send(self.channel, frames[2:])

    def closed(self) -> bool:
        return False

    def close(self) -> None:
        pass

    def flush(self) -> None:
        pass


class Restarter(AsyncIOLoopKernelRestarter):
    """A lost kernel is also polled outside the schedule."""

    @override
    async def poll(self) -> None:
        manager: Any = self.kernel_manager
        if manager.turn.locked():
            return
        async with manager.turn:
            if self._pcallback is None:
                return
            try:
                manager.provisioner.is_recovery = not await manager.is_alive()
                await super().poll()
            except Exception:
                # The failed restart has stopped the schedule. Further attempts end with the state `dead`.
                self._restarting = True
                self.start()

    def replace_lost_kernel(self) -> None:
        """Polls a lost kernel at once, so that it restarts. After a failed restart, this is left to the next scheduled poll."""
        manager: Any = self.kernel_manager
        if not manager.turn.locked() and manager.ready.done() and not manager.ready.exception():
            spawn(self.poll())


class KernelManager(ServerKernelManager):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        # Held for a recovery, a restart or a shutdown. Jupyter's manager fails if two of them overlap.
        self.turn = asyncio.Lock()

    @default("restarter_class")
    def _default_restarter_class(self) -> type:
        return Restarter

    @override
    def client(self, **kwargs: Any) -> RelayedClient:
        """Creates a client with its own session. Clones of one session would repeat message ids, by which replies are routed."""
        return RelayedClient(**{"parent": self, **kwargs})

    def adopt(self, record: Json) -> None:
        self.kernel_id = record["id"]
        self.set_trait("_launch_args", {"cwd": record["cwd"], "env": {**os.environ, **record["env"]}})
        self._attempted_start = True
        self.provisioner = SupervisedProvisioner(kernel_id=self.kernel_id, parent=self)
        self.last_activity = datetime.now(UTC)
        self.ready.set_result(None)
        self.start_restarter()

    def refresh(self) -> None:
        kernel_id = str(self.kernel_id)
        if state := registry.state(kernel_id):
            self.execution_state = state["activity"]
            self.last_activity = datetime.fromtimestamp(state["activeAt"], UTC)
        elif registry.is_lost(kernel_id):
            self.execution_state = "starting"
            if self._restarter:
                self._restarter.replace_lost_kernel()
        elif self.execution_state is None:
            # Its container has not answered yet.
            self.execution_state = "busy"

    @override
    async def _async_pre_start_kernel(self, **kw: Any) -> tuple[list[str], dict[str, Any]]:
        # A kernelspec's own `kernel_provisioner` is ignored, because a supervisor must own every kernel.
        self.provisioner = self.provisioner or SupervisedProvisioner(kernel_id=kw["kernel_id"], parent=self)
        return await super()._async_pre_start_kernel(**kw)

    @override
    def _reconcile_connection_info(self, info: Any) -> None:
        pass

    @override
    def _connect_control_socket(self) -> None:
        self._control_socket = Channel("control", lambda _, parts: spawn(registry.call(str(self.kernel_id), "control", {}, parts)))

    @override
    async def _async_wait(self, pollinterval: float = 0.1) -> None:
        if self.provisioner:
            await self.provisioner.wait()


class KernelsManager(AsyncMappingKernelManager):
    @default("kernel_manager_class")
    def _default_manager_class(self) -> Any:
        return f"{__name__}.KernelManager"

    def adopt(self, record: Json) -> None:
        manager: Any = self.pre_start_kernel(record["name"], {"kernel_id": (kernel_id := record["id"])})[0]
        manager.adopt(record)
        self._kernels[kernel_id], self._kernel_connections[kernel_id] = manager, 0
        self.add_restart_callback(kernel_id, lambda: self._handle_kernel_died(kernel_id), "dead")
        KERNEL_CURRENTLY_RUNNING_TOTAL.labels(type=record["name"]).inc()

    def refresh(self) -> None:
        for manager in self._kernels.values():
            manager.refresh()
            self.last_kernel_activity = max(self.last_kernel_activity, manager.last_activity or self.last_kernel_activity)

    @override
    def cwd_for_path(self, path: str, **options: Any) -> str:
        if (cwd := data.locate(self.root_dir, path)) is None:
            return super().cwd_for_path(path, **options)
        # The kernel would hang or die there. In any other folder, its relative paths would name the wrong files.
        for folder in data.folders():
            if folder.outage and data.is_within(cwd, folder.mount):
                raise HTTPError(500, f'Cannot start a kernel: the data folder "{folder.given}" {folder.outage}')
        return cwd

    @override
    def start_watching_activity(self, kernel_id: str) -> None:
        self.refresh()

    @override
    async def cull_kernel_if_idle(self, kernel_id: str) -> None:
        """Jupyter sees only cells. A kernel that does other work, is being replaced or cannot be reached is not idle either."""
        try:
            is_working = await asyncio.wait_for(registry.ask(kernel_id, "isWorking", {}), ASK_TIMEOUT_S)
        except OSError:
            return
        if registry.state(kernel_id) and (self.cull_busy or not is_working):
            await super().cull_kernel_if_idle(kernel_id)

    @override
    def remove_kernel(self, kernel_id: str) -> Any:
        registry.remove(kernel_id)
        variables.discard(kernel_id)
        if manager := self._kernels.get(kernel_id):
            manager.stop_restarter()
        return super().remove_kernel(kernel_id)

    @override
    async def restart_kernel(self, kernel_id: str, now: bool = False) -> None:  # pyright: ignore[reportIncompatibleVariableOverride]
        manager: Any = self.get_kernel(kernel_id)
        async with manager.turn:
            # This raises a 404 if the kernel was shut down meanwhile.
            self.get_kernel(kernel_id)
            await manager.restart_kernel(now=now)

    @override
    async def shutdown_kernel(  # pyright: ignore[reportIncompatibleVariableOverride]
        self, kernel_id: str, now: bool = False, restart: bool = False
    ) -> None:
        manager: Any = self.get_kernel(kernel_id)
        async with manager.turn:
            await super().shutdown_kernel(kernel_id, now, restart)

    @override
    async def shutdown_all(self, now: bool = False) -> None:  # pyright: ignore[reportIncompatibleVariableOverride]
        """Does nothing, because kernels outlive the server."""
