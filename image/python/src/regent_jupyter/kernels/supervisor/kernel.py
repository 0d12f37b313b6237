"""A kernel id across restarts of its process. All clients share one set of sockets, so replies are routed by the id of their request."""

import asyncio
import json
import logging
import signal
import time
import uuid
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import override

from regent_checkpoint.records import ORDER_KEY
from regent_jupyter.container import settings, share
from regent_jupyter.container.tasks import spawn
from regent_jupyter.outputs.flusher import Flusher

from ..link import Json
from .backlog import Backlog, Entry
from .channels import Channels, message
from .hosted import Client, Hosted
from .kill_report import KillReport, out_of_memory_message
from .launcher import Launcher
from .widgets import Cause, Widgets

RUNTIME = Path("/run/regent/jupyter")
# The backlog may grow to the larger size for a minute after a client disconnects.
USUAL_BYTES, MOST_BYTES = 8 << 20, 64 << 20
ESSENTIAL = {"comm_open", "comm_close", "error"}
DROPPED = {"name": "stderr", "text": "\nregent: some output was dropped, because the buffer was full\n"}
RESTARTED = "this kernel has restarted since its last cell."
WRITES_BLOCKED = "The disk is full, so no file can be written. Delete files that you do not need."
# As in Jupyter, these requests do not keep a kernel from being culled.
PASSIVE = {"kernel_info_request", "comm_info_request", "debug_request", "interrupt_request", "shutdown_request"}
ACTIVITY_EVERY_S = 1
HANDSHAKE_RETRY_S = 0.02
# The last messages of a process may still be in the sockets when its exit is noticed.
LAST_MESSAGES_S = 0.02
log = logging.getLogger("kernels")


def _object(part: bytes) -> Json:
    with suppress(ValueError):
        if isinstance(value := json.loads(part), dict):
            return value
    return {}


def _is_hidden(parts: list[bytes]) -> bool:
    content = _object(parts[3])
    return bool(content.get("silent")) or not (content.get("store_history", True) or _object(parts[2]).get("cellId"))


@contextmanager
def _tracking_widgets() -> Generator[None]:
    """Logs and suppresses errors in tracking a widget. Its state is arbitrary data, and must not stop the kernel's messages."""
    try:
        yield
    except Exception:
        log.exception("cannot follow the state of a widget")


class Kernel(Hosted):
    def __init__(self, record: Json, on_change: Callable[[Hosted], None], launcher: Launcher) -> None:
        if "/" in record["id"]:
            raise ValueError(f"invalid kernel id: {record['id']!r}")
        super().__init__(record, Backlog(USUAL_BYTES, MOST_BYTES, self._notice), on_change)
        self.is_ready = False
        self.has_used_debugger = False
        # Whether a client has sent code to the present process, which may therefore have variables.
        self.has_run_code = False
        self._is_ipython = False
        self._launcher = launcher
        self._channels: Channels | None = None
        self._report: KillReport | None = None
        # JupyterLab discards pending messages when one arrives from another session than the kernel's.
        self._session = self._own_session = uuid.uuid4().hex
        self._has_iopub = False
        self._held: list[tuple[str, str, list[bytes]]] = []
        self._owners: dict[str, str] = {}
        # The header of each running cell's request, by its id.
        self._cells: dict[str, bytes] = {}
        # The requests that run an editor's own code, whose output no user sees.
        self._hidden: set[str] = set()
        # What the user must be told, if no cell was running that could show it.
        self._unreported: list[str] = []
        # The requests that hold up the shell: cells from when they are sent, and callbacks of widgets while they run.
        self._blocking: set[str] = set()
        self._widgets = Widgets(self)
        self._own_requests: dict[str, asyncio.Future[Json]] = {}
        self._last_notice: Entry | None = None
        self.flusher = Flusher(self.id, self.changed)
        self.journal = self.flusher.journal
        self._is_exit_requested = False
        # What outputs/losses.py needs to know of the present process, and the number of the last execute request.
        self._process: Json = {}
        self._last_number = 0

    @property
    @override
    def activity(self) -> str:
        return "busy" if self._cells else "idle" if self.is_ready else "starting"

    @property
    def is_working(self) -> bool:
        """Whether it starts, restores or saves its variables, or runs a cell or a widget's callback."""
        return not self.is_ready or bool(self._own_requests or self._blocking)

    @property
    def is_busy(self) -> bool:
        """Whether it runs a cell or a widget's callback, or a cell waits for its start."""
        is_cell_held = any(_object(parts[0]).get("msg_type") == "execute_request" for _, _, parts in self._held)
        return bool(self._cells or self._blocking) or (is_cell_held and self.exit_code is None)

    @property
    def is_unsavable(self) -> bool:
        return self.has_run_code and not self._is_ipython

    @override
    def state(self) -> Json:
        return {**super().state(), "journal": self.flusher.summary(), "process": self._process if self.is_ready else None}

    @override
    async def start(self, request: Json) -> None:
        self._is_exit_requested = False
        self._process = {"id": uuid.uuid4().hex, "isRecovery": request["isRecovery"]}
        if request["isRecovery"] and self.child:
            self.publish(self._status("restarting"))
        notebook = request["env"].get("JPY_SESSION_NAME", "")
        file = RUNTIME / f"kernel-{self.id}.json"
        command = [word.replace("{connection_file}", str(file)) for word in request["command"]]
        channels = Channels(file, {"kernel_name": self.record["name"], "jupyter_session": notebook, "is_supervised": True})
        self._report = KillReport(notebook)
        try:
            self.child = await self._launcher.launch(command, request["env"], request["cwd"])
        except BaseException:
            channels.close()
            raise
        self._channels = channels
        channels.connect(self._on_message)
        spawn(self._supervise(self.child.exited, channels, self._report))

    @override
    def take(self, client: Client, header: Json, parts: list[bytes]) -> None:
        if header["channel"] in ("shell", "control", "stdin") and len(parts) >= 4:
            if header["channel"] == "stdin":
                self.journal.on_input_reply(parts)
            elif header["channel"] == "shell" and settings.keeps_outputs():
                self.journal.on_request(client.owner, parts, self.record["sessions"], self.record.get("fileless", ()))
            self.send(header["channel"], client.owner, parts)

    def answer(self, run_id: str, prompt_id: str, value: str) -> None:
        """Answers a request for input that went to another client, unless it has been answered."""
        run = self.journal.runs.by_id.get(run_id)
        if run and run.prompt and run.prompt["header"].get("msg_id") == prompt_id:
            parts = message("input_reply", {"status": "ok", "value": value}, self._own_session, json.dumps(run.prompt["header"]).encode())
            self.send("stdin", "", parts)
            self.journal.on_input_reply(parts)

    def leave_runs_to_pages(self) -> None:
        """After a shutdown by the user, forgets the runs that an open page shows. That page decides whether they are saved."""
        if self._is_exit_requested:
            self.journal.forget([run.id for run in self.journal.runs.by_id.values() if run.is_attended])

    @override
    def client_joined(self) -> None:
        self._update_attendance()

    @override
    def client_left(self) -> None:
        self._update_attendance()

    def send(self, channel: str, owner: str, parts: list[bytes]) -> None:
        if not self.is_ready or not self._channels:
            self._held.append((channel, owner, parts))
            return
        header = _object(parts[0])
        kind, request = str(header.get("msg_type")), str(header.get("msg_id"))
        if channel == "shell" and kind.startswith("comm_"):
            with _tracking_widgets():
                if self._widgets.on_request(owner, kind, parts, bool(self._blocking)):
                    return
        if kind.endswith("_request"):
            self._owners[request] = owner
        if kind == "execute_request":
            self._blocking.add(request)
            self.has_run_code |= bool(_object(parts[3]).get("code"))
            if _is_hidden(parts):
                self._hidden.add(request)
            # The requests of a subshell overtake the others.
            if channel == "shell" and not header.get("subshell_id"):
                parts = self._numbered(request, parts)
        self._channels.send(channel, parts)

    @property
    def owners(self) -> set[str]:
        return {client.owner for client in self._present_clients()}

    def send_to(self, owner: str, channel: str, kind: str, content: Json, parent: bytes, buffers: list[bytes]) -> None:
        """Sends one client a message in the name of the kernel."""
        self.publish(Entry(channel, [*message(kind, content, self._session, parent), *buffers], owner))

    def update_display(self, content: Json, parent: bytes) -> None:
        """Sends a display update to Regent's pages and the journal. Other clients would draw the widget again."""
        parts = message("update_display_data", content, self._session, parent)
        for owner in {client.owner for client in self._present_clients() if client.takes_widget_text}:
            self.publish(Entry("iopub", parts, owner))
        self.journal.on_message("update_display_data", "", parts)

    def control(self, parts: list[bytes]) -> None:
        """Sends Jupyter's own request on the control channel. It is meant for the present process, so it is never held."""
        if _object(parts[0]).get("msg_type") == "shutdown_request":
            self._is_exit_requested = True
            self.journal.on_stop_requested()
        if self._channels:
            self._channels.send("control", parts)

    async def request(self, kind: str, content: Json) -> Json:
        """Sends a shell request to the kernel, and returns the content of the reply. Clients see nothing of this request."""
        if not self._channels:
            raise ConnectionError("the kernel has exited")
        message_id = uuid.uuid4().hex
        reply = self._own_requests[message_id] = asyncio.get_running_loop().create_future()
        parts = message(kind, content, self._own_session, message_id=message_id)
        self._channels.send("shell", self._numbered(message_id, parts) if kind == "execute_request" else parts)
        return await reply

    @override
    def greeting(self) -> Entry | None:
        return self._status(self.activity) if self.is_ready else None

    @override
    def signal(self, number: int) -> None:
        if number == signal.SIGKILL and self._report:
            self._report.cancel()
        self._is_exit_requested |= number in (signal.SIGKILL, signal.SIGTERM)
        super().signal(number)

    @override
    def close(self) -> None:
        self.signal(signal.SIGKILL)
        self._reset_widgets()
        super().close()
        self.journal.on_exit(held=())
        self.flusher.flush()

    def _numbered(self, request: str, parts: list[bytes]) -> list[bytes]:
        """Numbers an execute request. A checkpoint and the journal both record that, which shows whose results a restore has."""
        self._last_number += 1
        order = [self._process["id"], self._last_number]
        if self.journal.on_sent(request, order):
            self.flusher.hasten()
        return [*parts[:2], json.dumps(_object(parts[2]) | {ORDER_KEY: order}).encode(), *parts[3:]]

    def _reset_widgets(self) -> None:
        with _tracking_widgets():
            self._widgets.close()
        self._widgets = Widgets(self)

    def _update_attendance(self) -> None:
        if not self._is_closed:
            self.journal.set_connected({client.owner for client in self._clients.values() if client.link})

    async def _supervise(self, exited: asyncio.Future[int], channels: Channels, report: KillReport) -> None:
        handshake = spawn(self._shake_hands(channels))
        code = await exited
        handshake.cancel()
        self.is_ready = self.has_run_code = False
        await asyncio.sleep(LAST_MESSAGES_S)
        await channels.drain()
        channels.close()
        self._channels, self._has_iopub, self.exit_code = None, False, code
        reason = out_of_memory_message() if code == -signal.SIGKILL and report.write() else None
        self._explain_kill(reason)
        self._owners.clear()
        self._cells.clear()
        self._blocking.clear()
        self._hidden.clear()
        self._reset_widgets()
        held = {str(_object(parts[0]).get("msg_id")) for _, _, parts in self._held}
        if not self._is_exit_requested:
            self.journal.mark_lost(held, reason)
            self.journal.mark_unreached(held)
        self.journal.on_exit(held)
        while self._own_requests:
            if not (reply := self._own_requests.popitem()[1]).done():
                reply.set_exception(ConnectionError("the kernel has exited"))
        self.changed()

    def _explain_kill(self, reason: str | None) -> None:
        """Shows the reason as an error of the running cells, or else above the output of the user's next cell."""
        if reason is None:
            # The restart was requested, or has another cause.
            self._unreported = [text for text in self._unreported if not text.startswith(RESTARTED)]
        else:
            if not self._cells.keys() - self._hidden:
                self._unreported.append(f"{RESTARTED} {reason}")
            for parent in self._cells.values():
                self._add_output("error", {"ename": "OutOfMemory", "evalue": reason, "traceback": [reason]}, parent)

    @override
    def notify(self, text: str) -> None:
        """Shows the text in the running cell, or else above the output of the user's next cell."""
        if not self._cells.keys() - self._hidden:
            self._unreported.append(text)
        for parent in self._cells.values():
            self._add_notice(text, parent)

    def _add_notice(self, text: str, parent: bytes) -> None:
        self._add_output("stream", {"name": "stderr", "text": f"regent: {text}\n"}, parent)

    def _add_output(self, kind: str, content: Json, parent: bytes) -> None:
        parts = message(kind, content, self._session, parent)
        self.publish(Entry("iopub", parts, is_essential=True))
        self.journal.on_message(kind, str(_object(parent).get("msg_id")), parts)

    async def _shake_hands(self, channels: Channels) -> None:
        """Waits for the kernel's first broadcast, and then sends the held inputs. Output from before that broadcast can be lost."""
        while True:
            self._is_ipython = (await self.request("kernel_info_request", {})).get("implementation") == "ipython"
            if self._has_iopub:
                break
            await asyncio.sleep(HANDSHAKE_RETRY_S)
        self._process["restore"] = channels.read_restore()
        self.is_ready, self.active_at = True, time.time()
        self.publish(self._status("idle"))
        held, self._held = self._held, []
        for channel, owner, parts in held:
            self.send(channel, owner, parts)
        self.changed()

    def _on_message(self, channel: str, parts: list[bytes]) -> None:
        header, parent = _object(parts[0]), _object(parts[1])
        kind, request = str(header.get("msg_type")), str(parent.get("msg_id"))
        self._session = str(header.get("session"))
        self._has_iopub |= channel == "iopub"
        self.has_used_debugger |= kind == "debug_event"
        if parent.get("session") == self._own_session:
            if channel == "shell" and (reply := self._own_requests.pop(request, None)) and not reply.done():
                reply.set_result(_object(parts[3]))
        elif channel != "iopub":
            owner = self._owners.get(request) if channel == "stdin" else self._owners.pop(request, None)
            if kind == "execute_reply":
                self._blocking.discard(request)
            if owner is not None:
                self.publish(Entry(channel, parts, owner, is_essential=True))
        elif kind == "status":
            self._on_status(request, parent.get("msg_type"), parts)
        elif kind != "iopub_welcome":
            with _tracking_widgets():
                parts = self._widgets.on_broadcast(kind, Cause(parts[1], parent), parts)
            self.publish(Entry(channel, parts, is_essential=kind in ESSENTIAL))
            if kind == "execute_input" and request not in self._hidden:
                while self._unreported:
                    self._add_notice(self._unreported.pop(0), parts[1])
            elif kind == "error" and b"File too large" in parts[3] and share.reserved_bytes():
                self._add_notice(WRITES_BLOCKED, parts[1])
        self.journal.on_message(kind, request, parts)
        if channel == "iopub" and str(parent.get("msg_type")) not in PASSIVE and time.time() > self.active_at + ACTIVITY_EVERY_S:
            self.active_at = time.time()
            self.changed()

    def _on_status(self, request: str, request_kind: object, parts: list[bytes]) -> None:
        is_busy, is_cell = _object(parts[3]).get("execution_state") == "busy", request_kind == "execute_request"
        if is_cell and not is_busy:
            with _tracking_widgets():
                self._widgets.on_cell_end()
        self.publish(Entry("iopub", parts, is_essential=True))
        if request_kind == "comm_msg":
            (self._blocking.add if is_busy else self._blocking.discard)(request)
        elif is_cell:
            if is_busy:
                self._cells[request] = parts[1]
            else:
                self._cells.pop(request, None)
                self._hidden.discard(request)
            self.active_at = time.time()
            self.changed()

    def _status(self, state: str) -> Entry:
        return Entry("iopub", message("status", {"execution_state": state}, self._session), is_essential=True)

    def _notice(self, dropped: Entry) -> Entry | None:
        """
        Returns the notice that replaces a dropped message, one per cell. A reply that is too large to keep is replaced by an error, because
        the page waits for it.
        """
        if dropped.owner is not None and dropped.channel == "iopub":
            return None
        if dropped.owner is not None:
            content = {"status": "error", "ename": "BufferError", "evalue": DROPPED["text"].strip(), "traceback": []}
            return dropped._replace(parts=[*dropped.parts[:3], json.dumps(content).encode()])
        if self._last_notice is None or self._last_notice.parts[1] != dropped.parts[1]:
            # The page's plugin recognizes this id, and then takes the cell's output from the journal.
            message_id = f"regent-dropped-{uuid.uuid4().hex}"
            self._last_notice = Entry("iopub", message("stream", DROPPED, self._session, dropped.parts[1], message_id))
        return self._last_notice
