"""Turns a cell's messages into outputs, with the result that JupyterLab's output area has."""

import json
import re
from typing import Any, Protocol

from .runs import Json, Piece, stream

PIECE_CHARS = 16 << 10
# A line without an end is split here. A carriage return does not go back further.
LONGEST_LINE_CHARS = 256 << 10
# Counts for each piece, which limits their number too.
OVERHEAD_BYTES = 1 << 10
NOTICE = stream("stderr", "\nregent: some output was dropped here, because it exceeded the limit for kept output\n")
CONTROL = re.compile("([\r\n\b])")
JSON_TYPE = re.compile(r"application/(.*\+)?json")
FIELDS: dict[str, Json] = {
    "display_data": {"data": {}, "metadata": {}},
    "execute_result": {"data": {}, "metadata": {}, "execution_count": 0},
    "error": {"ename": "", "evalue": "", "traceback": []},
}


def text_of(value: Any) -> str:
    """A notebook that is read has its lists of lines joined, and a merge must recognize its own outputs."""
    if isinstance(value, list) and all(isinstance(line, str) for line in value):
        return "".join(value)
    return value if isinstance(value, str) else json.dumps(value)


def count_of(content: Json) -> int | None:
    return count if type(count := content.get("execution_count")) is int and count >= 0 else None


def output_of(kind: str, content: Json) -> Json:
    """Kernels omit and add fields, which would make the notebook invalid."""
    values = {name: content[name] if isinstance(content.get(name), type(empty)) else empty for name, empty in FIELDS[kind].items()}
    if kind == "error":
        values["traceback"] = list(map(str, values["traceback"]))
    else:
        present = ((mime, value) for mime, value in values["data"].items() if value is not None or JSON_TYPE.fullmatch(mime))
        values["data"] = {mime: value if JSON_TYPE.fullmatch(mime) else text_of(value) for mime, value in present}
    if kind == "execute_result":
        values["execution_count"] = count_of(content)
    return {"output_type": kind, **values}


def _typed(text: str, cursor: int, added: str) -> tuple[str, int]:
    """The text and the cursor after `added` was written at `cursor`, which is in the last line."""
    if cursor == len(text) and "\r" not in added and "\b" not in added:
        return text + added, cursor + len(added)
    start = text.rfind("\n") + 1
    finished, line, column = [text[:start]], text[start:], cursor - start
    for part in CONTROL.split(added):
        if part == "\n":
            finished.append(line + "\n")
            line, column = "", 0
        elif part == "\r":
            column = 0
        elif part != "\b":
            line, column = line[:column] + part + line[column + len(part) :], column + len(part)
        elif column > 0:
            line, column = line[: column - 1] + line[column + 1 :], column - 1
    head = "".join(finished)
    return head + line, len(head) + column


class Holder(Protocol):
    """A run, or the capture of an Output widget."""

    pieces: dict[int, Piece]
    content_revision: int


class Area[T: Holder]:
    """Changes the pieces of a run, and stamps them with its `content_revision`."""

    def __init__(self, run: T) -> None:
        self.run = run
        self.size = 0
        # The display id of each piece that has one.
        self.displays: dict[int, str] = {}
        self._sizes: dict[int, int] = {}
        self._last = self._cursor = 0
        self._stream_name: str | None = None
        self._notice: int | None = None
        self._clears_next = False

    def clear(self, waits: bool) -> None:
        self._clears_next, self._stream_name = waits, None
        if not waits:
            for pieces in (self.run.pieces, self._sizes, self.displays):
                pieces.clear()
            self.size, self._notice = 0, None

    def add(self, output: Json, size: int, display_id: str | None = None) -> None:
        if self._clears_next:
            self.clear(waits=False)
        self._last += 1
        self._stream_name, self._cursor = output.get("name"), 0
        self._set(self._last, output, size)
        if display_id:
            self.displays[self._last] = display_id

    def write(self, name: str, added: str) -> None:
        for start in range(0, len(added), PIECE_CHARS):
            if name != self._stream_name or self._is_last_piece_full():
                self.add(stream(name, ""), 0)
            text, self._cursor = _typed(self.run.pieces[self._last].output["text"], self._cursor, added[start : start + PIECE_CHARS])
            if len(text) > PIECE_CHARS and 0 < (cut := text.rfind("\n") + 1) < len(text):
                column = self._cursor - cut
                self._set(self._last, stream(name, text[:cut]), cut)
                self.add(stream(name, ""), 0)
                text, self._cursor = text[cut:], column
            self._set(self._last, stream(name, text), len(text))

    def update_display(self, display_id: str, output: Json, size: int) -> None:
        for number, other in self.displays.items():
            if other == display_id:
                self._set(number, output, size)

    def trim(self, most_bytes: int) -> None:
        """Keeps the start and the end, where an error would be. It leaves some room, so that it is rarely needed."""
        if self.size <= most_bytes:
            return
        offset, notice = 0, None
        for number, size in list(self._sizes.items()):
            offset += size
            if notice is None and offset <= most_bytes // 4 and number != self._notice:
                continue
            if self.size <= most_bytes * 7 // 8:
                break
            self.displays.pop(number, None)
            if number == self._last:
                self._stream_name = None
            if notice is None:
                notice = self._notice = number
                self._set(number, NOTICE, 0)
            else:
                del self.run.pieces[number]
                self.size -= self._sizes.pop(number)

    def _is_last_piece_full(self) -> bool:
        text = self.run.pieces[self._last].output["text"]
        return len(text) >= (PIECE_CHARS if text.endswith("\n") else LONGEST_LINE_CHARS)

    def _set(self, number: int, output: Json, size: int) -> None:
        self.run.pieces[number] = Piece(self.run.content_revision, output)
        self.size += size + OVERHEAD_BYTES - self._sizes.get(number, 0)
        self._sizes[number] = size + OVERHEAD_BYTES
