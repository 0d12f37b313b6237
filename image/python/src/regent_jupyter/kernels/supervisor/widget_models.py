"""The state of a kernel's widgets, as the messages of the Jupyter widget protocol describe it. Messages are parsed again on demand."""

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from regent_jupyter.outputs.area import Area, output_of, text_of
from regent_jupyter.outputs.runs import Piece

from ..link import Json

# For a kernel, and for one Output widget. If the displayed widgets need more, a page shows their text until the cell ends.
MOST_BYTES, CAPTURE_BYTES = 32 << 20, 4 << 20
MESSAGE_OVERHEAD_BYTES = 500
REFERENCE = re.compile(rb'"IPY_MODEL_([^"\\]+)"|"model_id": ?"([^"\\]+)"')

# Where each binary buffer belongs in a state, and its content.
Buffers = list[tuple[list[Any], bytes]]


class Message(NamedTuple):
    """The content of a message that sets some of a model's attributes."""

    content: bytes
    buffers: list[bytes]

    @property
    def size(self) -> int:
        return MESSAGE_OVERHEAD_BYTES + len(self.content) + sum(map(len, self.buffers))


class Capture:
    """What an Output widget has captured. A page collects that, but only the page that ran the cell, and only while it is open."""

    def __init__(self, outputs: Any) -> None:
        self.pieces: dict[int, Piece] = {}
        self.content_revision = 0
        self.area = Area(self)
        for output in outputs if isinstance(outputs, list) else []:
            match output:
                case {"output_type": "stream" | "display_data" | "execute_result" | "error" as kind}:
                    self.add(kind, output, len(json.dumps(output)))

    @property
    def outputs(self) -> list[Json]:
        return [piece.output for piece in self.pieces.values()]

    def add(self, kind: str, content: Json, size: int) -> None:
        if kind == "clear_output":
            self.area.clear(waits=bool(content.get("wait")))
        elif kind == "stream":
            self.area.write(str(content.get("name", "stdout")), text_of(content.get("text", "")))
        else:
            self.area.add(output_of(kind, content), size)
        self.area.trim(CAPTURE_BYTES)


@dataclass(slots=True)
class Model:
    name: str
    opening: Message
    # The last message for each attribute that has changed.
    updates: dict[str, Message] = field(default_factory=dict)
    capture: Capture | None = None

    @property
    def size(self) -> int:
        return self.opening.size + sum(message.size for message in self.updates.values()) + (self.capture.area.size if self.capture else 0)

    def read(self) -> tuple[Json, Buffers]:
        state, buffers = _unpack(self.opening)
        for name, message in self.updates.items():
            new_state, new_buffers = _unpack(message)
            # An attribute whose whole value is a buffer is absent from the state.
            state.pop(name, None)
            state |= {name: new_state[name]} if name in new_state else {}
            buffers = [one for one in buffers if one[0][0] != name] + [one for one in new_buffers if one[0][0] == name]
        if self.capture:
            state["outputs"] = self.capture.outputs
            buffers = [one for one in buffers if one[0][0] != "outputs"]
        return state, buffers

    def references(self) -> set[str]:
        """The ids of its layout, its children and so on. Some may be outdated."""
        texts = [message.content for message in (self.opening, *self.updates.values())]
        texts += [json.dumps(self.capture.outputs).encode()] if self.capture else []
        return {b"".join(groups).decode(errors="replace") for text in texts for groups in REFERENCE.findall(text)}


def _paths(data: Json) -> list[list[Any]]:
    paths = data.get("buffer_paths")
    is_valid = isinstance(paths, list) and all(isinstance(path, list) and path and isinstance(path[0], str) for path in paths)
    return data["buffer_paths"] if is_valid else []


def _unpack(message: Message) -> tuple[Json, Buffers]:
    data = json.loads(message.content)["data"]
    return data["state"], list(zip(_paths(data), message.buffers, strict=False))


def _without_secret(name: str, data: Json, message: Message) -> Message:
    if name != "PasswordModel":
        return message
    state = {key: value for key, value in data["state"].items() if key != "value"}
    return Message(json.dumps({"data": {"state": state}}).encode(), [])


class Models:
    """`data` is always the parsed field of that name in the message, and has a `state`."""

    def __init__(self) -> None:
        self.by_id: dict[str, Model] = {}
        self.size = 0
        self.has_evicted = False

    def open(self, model_id: str, data: Json, message: Message) -> None:
        self.close(model_id)
        name = str(data["state"].get("_model_name"))
        self.by_id[model_id] = model = Model(name, _without_secret(name, data, message))
        self.size += model.size

    def update(self, model_id: str, data: Json, message: Message, is_from_page: bool) -> None:
        model = self.by_id[model_id]
        names = [*data["state"], *(path[0] for path in _paths(data))]
        self.size -= model.size
        model.updates |= dict.fromkeys(names, _without_secret(model.name, data, message))
        # A page only reports what it has captured, and it lags behind.
        if "outputs" in names and not is_from_page:
            model.capture = None
        self.size += model.size

    def capture(self, model_id: str, kind: str, content: Json, size: int) -> None:
        model = self.by_id[model_id]
        self.size -= model.size
        model.capture = model.capture or Capture(model.read()[0].get("outputs"))
        model.capture.add(kind, content, size)
        self.size += model.size

    def close(self, model_id: str) -> None:
        if model := self.by_id.pop(model_id, None):
            self.size -= model.size

    def reachable(self, roots: Iterable[str]) -> set[str]:
        """Includes the ids of missing models."""
        found = set(pending := list(roots))
        while pending:
            if model := self.by_id.get(pending.pop()):
                pending += (new := model.references() - found)
                found |= new
        return found

    def trim(self, displayed: Iterable[str]) -> None:
        """Evicts the oldest models that nothing displays, such as the parts of closed bars, and then the largest."""
        if self.size <= MOST_BYTES:
            return
        self.has_evicted = True
        needed = self.reachable(displayed)
        for model_id in sorted(self.by_id, key=lambda one: (True, -self.by_id[one].size) if one in needed else (False, 0)):
            if self.size <= MOST_BYTES * 3 // 4:
                return
            self.close(model_id)
