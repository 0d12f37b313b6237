"""A kernel's WebSocket. Jupyter's own class still converts messages and limits their rate."""

from typing import Any, override

from jupyter_server.services.kernels.connection.channels import ZMQChannelsWebsocketConnection

from ..link import Json
from .attachment import Input, until_reachable
from .kernels import Channel
from .relay import Listener, Relay
from .undelivered import kernel_errors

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

    @override
    async def connect(self) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        self._is_connected = True
        self._subprotocol = self.websocket_handler.selected_subprotocol
        self.multi_kernel_manager.notify_connect(self.kernel_id)
        self._kernel.add_restart_callback(self.on_restart_failed, "dead")
        listener = Listener(self._on_attach, self._deliver, self._on_undelivered, self.on_kernel_restarted)
        self._relay = Relay(self.websocket_handler, self.kernel_id, listener)
        self.channels = {name: Channel(name, self._relay.send) for name in ("iopub", "shell", "control", "stdin")}

    @override
    def disconnect(self) -> None:  # pyright: ignore[reportIncompatibleMethodOverride]
        if self._is_connected:
            self._is_connected = False
            self.multi_kernel_manager.notify_disconnect(self.kernel_id)
            self._kernel.remove_restart_callback(self.on_restart_failed, "dead")
            self._relay.close()

    @override
    def handle_incoming_message(self, incoming_msg: str) -> None:
        with self._relay.client_message():
            try:
                super().handle_incoming_message(incoming_msg)
            except Exception as error:
                # If the connection were closed, the page would send the same message again.
                self.log.warning("Ignoring an invalid message for kernel %s: %r", self.kernel_id, error)

    def _on_attach(self, hello: Json) -> None:
        # Without resume.js, a client that knew the lost kernel cannot be told from a new one.
        is_unaware = hello["isNew"] and not self._relay.can_resume and self.websocket_handler.get_argument("session_id", "")
        if is_unaware and self._kernel.provisioner.was_replaced:
            self.on_kernel_restarted()

    def _on_undelivered(self, inputs: list[Input]) -> None:
        for channel, parts in kernel_errors(inputs):
            self._deliver(channel, parts, is_replayed=True)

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
