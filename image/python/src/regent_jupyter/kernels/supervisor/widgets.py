"""
Widgets for pages that open during a cell, and for the file. It reads only the Jupyter widget protocol, so it works with any kernel.

A busy kernel answers no request for the state of its widgets, so the supervisor answers from its own copy. Subshells do not help, because
a page learns of them from a reply that the cell holds up too.

The display of a widget gets a display id. When the widget changes, an ordinary `update_display_data` replaces its plain text, both in the
journal and in open pages.
"""

import asyncio
import json
import uuid
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from ..link import Json
from .widget_models import Message, Models
from .widget_text import VIEW, Rendering

TARGET, CONTROL_TARGET = "jupyter.widget", "jupyter.widget.control"
OUTPUTS = {"stream", "display_data", "execute_result", "error", "clear_output"}
MOST_DISPLAYS, MOST_CONTROLS, LARGEST_DISPLAY_BYTES = 10_000, 200, 4 << 10
REFRESH_S = 0.5
# A page ignores updates while it loads the code for its models, so it gets the changed ones again after each of these delays.
CATCH_UP_S = (1, 4, 15)


class Outlet(Protocol):
    """`parent` is the header of the request that caused a message. An owner is a client's session."""

    @property
    def owners(self) -> Collection[str]: ...

    def send_to(self, owner: str, channel: str, kind: str, content: Json, parent: bytes, buffers: list[bytes]) -> None: ...

    def update_display(self, content: Json, parent: bytes) -> None: ...


class Cause(NamedTuple):
    """The request during which the kernel sent a message."""

    raw: bytes
    header: Json


@dataclass
class Display:
    view: Json
    metadata: Json
    rendering: Rendering


@dataclass
class Newcomer:
    """A client that got its models from the supervisor, and the models that have changed since."""

    owner: str
    changed: set[str] = field(default_factory=set)


def _parse(part: bytes) -> Json:
    with suppress(ValueError, RecursionError):
        if isinstance(value := json.loads(part), dict):
            return value
    return {}


class Widgets:
    """The widgets of one kernel process."""

    def __init__(self, outlet: Outlet) -> None:
        self._outlet = outlet
        self._models = Models()
        # The model id of every display, and the displays whose text is kept current. Both are by display id.
        self._roots: dict[str, str] = {}
        self._displays: dict[str, Display] = {}
        self._controls: list[str] = []
        # The request whose output each Output widget captures. Of several for one request, the last gets it.
        self._captures: dict[str, str] = {}
        self._newcomers: list[Newcomer] = []
        # Since the last refresh: the models that a cell has changed, and the session that caused each Output widget's new output.
        self._changed: set[str] = set()
        self._captured: dict[str, str] = {}
        # The last update of each display that was sent while an Output widget captured. The page that ran the cell misses those.
        self._swallowed: dict[str, Json] = {}
        self._parent = b"{}"
        self._timer: asyncio.TimerHandle | None = None

    def on_request(self, owner: str, kind: str, parts: list[bytes], is_busy: bool) -> bool:
        """Takes a client's message on the shell channel. Returns whether it has been answered."""
        if not kind.startswith("comm_"):
            return False
        match kind, content := _parse(parts[3]):
            case "comm_open", {"comm_id": str(comm), "target_name": target} if target == CONTROL_TARGET:
                self._controls = [*self._controls[-MOST_CONTROLS:], comm]
            case "comm_msg", {"comm_id": comm, "data": {"method": "request_states"}} if comm in self._controls and self._answers(is_busy):
                self._send_states(owner, comm, parts[0])
                return True
            case "comm_msg", {"comm_id": str(comm), "data": {"method": "request_state"}} if is_busy and comm in self._models.by_id:
                self._send_state(owner, comm, parts[0])
                return True
            case "comm_info_request", {"target_name": target} if target == TARGET and is_busy and self._answers(is_busy):
                self._send_ids(owner, parts[0])
                return True
            case _:
                self._track(kind, content, parts, is_from_page=True)
        return False

    def on_broadcast(self, kind: str, cause: Cause, parts: list[bytes]) -> list[bytes]:
        """Takes a message of the kernel. Returns it as clients and the journal are to get it."""
        if kind.startswith("comm_"):
            self._parent = cause.raw
            if model_id := self._track(kind, _parse(parts[3]), parts, is_from_page=False):
                self._on_change(model_id, cause)
        elif kind in OUTPUTS and self._captures and (model_id := self._capturer(cause)):
            self._models.capture(model_id, kind, _parse(parts[3]), len(parts[3]))
            self._models.trim(self._roots.values())
            self._captured[model_id] = str(cause.header.get("session"))
            self._on_change(model_id, cause)
        elif kind in ("display_data", "execute_result", "update_display_data") and self._models.by_id:
            if VIEW.encode() in parts[3] or (kind == "update_display_data" and self._roots):
                return [*parts[:3], self._on_display(kind, parts[3], cause), *parts[4:]]
        return parts

    def on_cell_end(self) -> None:
        """Call it before the cell's last status is passed on."""
        self._refresh()
        for content in self._swallowed.values():
            self._outlet.update_display(content, self._parent)
        self._swallowed.clear()

    def close(self) -> None:
        self._refresh()
        self._newcomers.clear()

    def _answers(self, is_busy: bool) -> bool:
        """An idle kernel knows best, except for what Output widgets have captured. With a displayed model missing, the page must wait."""
        models = self._models
        if not (is_busy or any(model.capture for model in models.by_id.values())):
            return False
        return not models.has_evicted or (is_busy and models.reachable(self._roots.values()) <= models.by_id.keys())

    def _track(self, kind: str, content: Json, parts: list[bytes], is_from_page: bool) -> str | None:
        """Returns the id of the model that has changed."""
        message = Message(parts[3], parts[4:])
        match kind, content:
            case "comm_open", {"comm_id": str(comm), "target_name": target, "data": {"state": dict()} as data} if target == TARGET:
                self._models.open(comm, data, message)
            case "comm_msg", {"comm_id": str(comm), "data": {"method": "update" | "echo_update" as method, "state": dict(state)} as data}:
                if comm not in self._models.by_id:
                    return None
                self._models.update(comm, data, message, is_from_page or method == "echo_update")
                if "msg_id" in state and not is_from_page and self._models.by_id[comm].name == "OutputModel":
                    self._captures.pop(comm, None)
                    self._captures |= {comm: state["msg_id"]} if state["msg_id"] else {}
            case "comm_close", {"comm_id": str(comm)} if comm in self._models.by_id or comm in self._roots.values():
                self._models.close(comm)
                self._captures.pop(comm, None)
                self._close_displays(comm)
            case _:
                return None
        self._models.trim(self._roots.values())
        return comm

    def _capturer(self, cause: Cause) -> str | None:
        request = cause.header.get("msg_id")
        return next((one for one in reversed(self._captures) if self._captures[one] == request and one in self._models.by_id), None)

    def _on_display(self, kind: str, part: bytes, cause: Cause) -> bytes:
        content = _parse(part)
        transient = content["transient"] if isinstance(content.get("transient"), dict) else {}
        own_id = transient.get("display_id")
        display_id = own_id if isinstance(own_id, str) else f"regent-{uuid.uuid4().hex}"
        self._forget(display_id)
        match content:
            case {"data": dict(data)} if isinstance(view := data.get(VIEW), dict) and isinstance(model_id := view.get("model_id"), str):
                self._roots[display_id] = model_id
                if len(self._roots) > MOST_DISPLAYS:
                    self._forget(next(iter(self._roots)))
            case _:
                return part
        rendering = Rendering(self._models.by_id, model_id)
        # A widget of another library may bring a picture of itself.
        if rendering.text is None or data.keys() - {VIEW, "text/plain"} or len(part) > LARGEST_DISPLAY_BYTES:
            return part
        self._displays[display_id] = Display(view, content.get("metadata", {}), rendering)
        if any(model.name == "OutputModel" for one in rendering.members if (model := self._models.by_id.get(one))) and rendering.text:
            # The kernel's own text lacks the output.
            rendering.text = None
            self._on_change(model_id, cause)
        if display_id == own_id or kind == "update_display_data":
            return part
        return json.dumps({**content, "transient": {**transient, "display_id": display_id}}).encode()

    def _forget(self, display_id: str) -> None:
        for table in (self._roots, self._displays, self._swallowed):
            table.pop(display_id, None)

    def _close_displays(self, model_id: str) -> None:
        for display_id in [display_id for display_id, root in self._roots.items() if root == model_id]:
            display = self._displays.get(display_id)
            self._forget(display_id)
            if display:
                # JupyterLab hides a view with an empty id.
                self._update(display_id, {**display.view, "model_id": ""}, "", display.metadata)

    def _on_change(self, model_id: str, cause: Cause) -> None:
        for newcomer in self._newcomers:
            newcomer.changed.add(model_id)
        # Moving a slider must not modify the notebook.
        if cause.header.get("msg_type") != "comm_msg":
            self._changed.add(model_id)
            self._parent = cause.raw
        self._timer = self._timer or asyncio.get_running_loop().call_later(REFRESH_S, self._refresh)

    def _refresh(self) -> None:
        if self._timer is None:
            return
        self._timer.cancel()
        changed, captured = self._changed, self._captured
        self._changed, self._captured, self._timer = set(), {}, None
        for model_id, session in captured.items():
            if (model := self._models.by_id.get(model_id)) and model.capture:
                content = {"comm_id": model_id, "data": {"method": "update", "state": {"outputs": model.capture.outputs}}}
                for owner in set(self._outlet.owners) - {session}:
                    self._outlet.send_to(owner, "iopub", "comm_msg", content, b"{}", [])
        for display_id, display in self._displays.items():
            if not display.rendering.members.isdisjoint(changed) and self._roots[display_id] in self._models.by_id:
                before, display.rendering = display.rendering, Rendering(self._models.by_id, self._roots[display_id])
                if (text := display.rendering.text) is not None and text != before.text:
                    self._update(display_id, display.view, text, display.metadata)

    def _update(self, display_id: str, view: Json, text: str, metadata: Json) -> None:
        content = {"data": {VIEW: view, "text/plain": text}, "metadata": metadata, "transient": {"display_id": display_id}}
        if self._captures:
            self._swallowed[display_id] = content
        else:
            self._swallowed.pop(display_id, None)
        self._outlet.update_display(content, self._parent)

    def _send_states(self, owner: str, control: str, parent: bytes) -> None:
        states, paths, buffers = {}, [], []
        for model_id, model in self._models.by_id.items():
            state, own_buffers = model.read()
            names = {name: state.get(f"_{name}") for name in ("model_name", "model_module", "model_module_version")}
            states[model_id] = {**names, "state": state}
            paths += [[model_id, "state", *path] for path, _ in own_buffers]
            buffers += [buffer for _, buffer in own_buffers]
        data = {"method": "update_states", "states": states, "buffer_paths": paths}
        self._outlet.send_to(owner, "iopub", "comm_msg", {"comm_id": control, "data": data}, parent, buffers)
        self._welcome(owner)

    def _send_state(self, owner: str, model_id: str, parent: bytes) -> None:
        state, buffers = self._models.by_id[model_id].read()
        data = {"method": "update", "state": state, "buffer_paths": [path for path, _ in buffers]}
        self._outlet.send_to(owner, "iopub", "comm_msg", {"comm_id": model_id, "data": data}, parent, [buffer for _, buffer in buffers])

    def _send_ids(self, owner: str, parent: bytes) -> None:
        comms = {model_id: {"target_name": TARGET} for model_id in self._models.by_id}
        self._outlet.send_to(owner, "shell", "comm_info_reply", {"status": "ok", "comms": comms}, parent, [])
        # A client waits for the end of its request. The kernel itself is still busy.
        self._outlet.send_to(owner, "iopub", "status", {"execution_state": "idle"}, parent, [])
        self._outlet.send_to(owner, "iopub", "status", {"execution_state": "busy"}, b"{}", [])
        self._welcome(owner)

    def _welcome(self, owner: str) -> None:
        self._newcomers.append(newcomer := Newcomer(owner))
        for delay_s in CATCH_UP_S:
            asyncio.get_running_loop().call_later(delay_s, self._catch_up, newcomer, delay_s == CATCH_UP_S[-1])

    def _catch_up(self, newcomer: Newcomer, is_last: bool) -> None:
        if any(one is newcomer for one in self._newcomers):
            for model_id in newcomer.changed & self._models.by_id.keys():
                self._send_state(newcomer.owner, model_id, b"{}")
            if is_last:
                self._newcomers = [one for one in self._newcomers if one is not newcomer]
