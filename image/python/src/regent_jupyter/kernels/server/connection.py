"""A kernel's WebSocket. Jupyter's own class still converts messages and limits their rate."""

from contextlib import suppress
from typing import Any, override

from jupyter_server.services.kernels.connection.channels import ZMQChannelsWebsocketConnection
from tornado.websocket import WebSocketClosedError

from .kernels import Channel
from .relay import FINAL, Relay, until_reachable

UNSIGNED = [b"<IDS|MSG>", b""]


class Connection(ZMQChannelsWebsocketConnection):
    _kernel: Any
    _relay: Relay
    _is_connected = False
    _is_replayed = False
    _subprotocol: str | None = None

    @property
    @override
    def subprotocol(self) -> str | None:
        """Tornado forgets it when the server begins to close, but the client's last messages arrive after that."""
        return self._subprotocol

    @override
    async def prepare(self) -> None:
        self._kernel = self.kernel_manager
        self.session.key = b""
        await until_reachable(self.kernel_id)
        self._relay = Relay(self.websocket_handler, self.kernel_id)

    @override
    async def connect(self) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        self._is_connected = True
        self._subprotocol = self.websocket_handler.selected_subprotocol
        self.multi_kernel_manager.notify_connect(self.kernel_id)
        self._kernel.add_restart_callback(self.on_restart_failed, "dead")
        hello = await self._relay.open()
        if hello is None:
            return
        if "isReplaced" in hello:
            self._announce_restart()
            self.websocket_handler.close(FINAL)
            return
        # Without resume.js, a client that knew the lost kernel cannot be told from a new one.
        is_unaware = hello["isNew"] and not self._relay.can_resume and self.websocket_handler.get_argument("session_id", "")
        if is_unaware and self._kernel.provisioner.was_replaced:
            self._announce_restart()
        self.channels = {name: Channel(name, self._relay.send) for name in ("iopub", "shell", "control", "stdin")}
        self._relay.forward(self._deliver, lambda: None)

    @override
    def disconnect(self) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        if self._is_connected:
            self._is_connected = False
            self.multi_kernel_manager.notify_disconnect(self.kernel_id)
            self._kernel.remove_restart_callback(self.on_restart_failed, "dead")
            self._relay.close()

    @override
    def handle_incoming_message(self, incoming_msg: str) -> None:
        self._relay.count_input()
        try:
            super().handle_incoming_message(incoming_msg)
        except Exception as error:
            # If the connection were closed, the page would send the same message again.
            self.log.warning("Ignoring an invalid message for kernel %s: %r", self.kernel_id, error)

    def _announce_restart(self) -> None:
        with suppress(WebSocketClosedError):
            self.on_kernel_restarted()

    def _deliver(self, channel: str, parts: list[bytes], is_replayed: bool) -> None:
        self._is_replayed = is_replayed
        try:
            self.handle_outgoing_message(channel, [*UNSIGNED, *parts])
        except (ValueError, LookupError, TypeError) as error:
            self.log.warning("Ignoring an invalid message of kernel %s: %r", self.kernel_id, error)

    @override
    def _limit_rate(self, channel: str, msg: Any, msg_list: Any) -> bool:
        # A replay arrives faster than the kernel produced it.
        return not self._is_replayed and bool(super()._limit_rate(channel, msg, msg_list))
