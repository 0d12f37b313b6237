"""The secrets of `regent secrets set`: their environment variables, and their masking in what a job stores."""

import copy
import os
import re
from bisect import bisect_left
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any

from . import settings
from .secret_forms import MIN_LENGTH, PART_LENGTH, is_ordinary, parts_of, spellings_of

Span = tuple[int, int]

# Names the secrets that a process was started with, which may since have been changed or removed.
NAMES_VARIABLE = "REGENT_SECRET_NAMES"
MASK = "***"
# Every match contains ANCHOR_LENGTH characters that start at a multiple of STRIDE, so a search skips the other positions.
STRIDE = 3
ANCHOR_LENGTH = MIN_LENGTH - STRIDE + 1
COLORS = re.compile(r"\x1b\[[0-9;]*[A-Za-z]")
# These hold base64, which a chance match would corrupt.
BINARY_TYPES = re.compile(r"image/(?!svg)|audio/|video/|application/pdf")


def secret_environment() -> dict[str, str]:
    """Returns the variables for a new process. The daemon's file has the format of /proc/PID/environ."""
    try:
        entries = os.fsdecode((settings.FOLDER / "secrets").read_bytes()).split("\0")
    except OSError:
        return {}
    secrets = dict(entry.split("=", 1) for entry in entries if "=" in entry)
    return secrets | {NAMES_VARIABLE: ",".join(secrets)} if secrets else {}


def _merged(spans: list[Span]) -> list[Span]:
    """Sorts the spans, and merges those that overlap."""
    merged: list[Span] = []
    for start, end in sorted(spans):
        if merged and start < merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        else:
            merged.append((start, end))
    return merged


class Masker:
    def __init__(self, values: Iterable[str]) -> None:
        self._by_head: dict[str, set[str]] = {}
        self._parts: set[str] = set()
        for value in values:
            self._parts |= parts_of(value)
            for spelling in spellings_of(value):
                self._by_head.setdefault(spelling[:MIN_LENGTH], set()).add(spelling)
        self._sorted = sorted(self._parts.union(*self._by_head.values()))
        self._anchors = {each[start : start + ANCHOR_LENGTH] for each in self._sorted for start in range(STRIDE)}
        self._longest = max(map(len, self._sorted), default=0)

    @staticmethod
    def current(environment: Mapping[str, str] = os.environ) -> "Masker":
        """Returns a masker for the secrets in a process's environment."""
        return _shared_masker(tuple(environment.get(name, "") for name in environment.get(NAMES_VARIABLE, "").split(",")))

    def text(self, text: str) -> str:
        """Replaces each value with the mask. If color codes interrupt a value, the text loses its colors."""
        if "\x1b" in text:
            plain = self._replace(COLORS.sub("", text))
            colored = self._replace(text)
            return colored if COLORS.sub("", colored) == plain else plain
        return self._replace(text)

    def stream(self) -> "MaskedStream":
        return MaskedStream(self)

    def notebook[Notebook: dict[str, Any]](self, notebook: Notebook, is_running: bool = False) -> Notebook:
        """Returns a masked copy with the same structure. While it is running, a stream's end is left out if it may begin a value."""
        if not self._by_head:
            return notebook
        masked = copy.deepcopy(notebook)
        for cell in masked["cells"]:
            cell["source"] = self._json(cell["source"])
            self._mask_outputs(cell.get("outputs", []), is_running)
        metadata = masked["metadata"]
        for key in metadata.keys() - {"kernelspec", "language_info", "widgets"}:
            metadata[key] = self._json(metadata[key])
        for model in metadata.get("widgets", {}).get("application/vnd.jupyter.widget-state+json", {}).get("state", {}).values():
            state = model.get("state", {})
            for key in state:
                if key == "outputs" and model.get("model_name") == "OutputModel":
                    self._mask_outputs(state[key], is_running)
                elif not key.startswith(("_model_", "_view_")):
                    state[key] = self._json(state[key])
        return masked

    def settled_length(self, text: str) -> int:
        """Returns how much of the text can be masked without knowing what follows it."""
        for index in range(max(0, len(text) - self._longest), len(text)):
            if self._begins_match(text[index : index + PART_LENGTH]) and self._begins_match(text[index:]):
                return next((start for start, end in self._spans(text, is_complete=False) if start < index < end), index)
        return len(text)

    def _begins_match(self, text: str) -> bool:
        index = bisect_left(self._sorted, text)
        return index < len(self._sorted) and self._sorted[index].startswith(text)

    def _spans(self, text: str, is_complete: bool = True) -> list[Span]:
        """Finds what to mask, in order. In an incomplete text, an ordinary part counts too, because it may still grow."""
        anchors = self._anchors
        if not anchors:
            return []
        spellings: list[Span] = []
        parts: list[Span] = []
        for anchor in (index for index in range(0, len(text), STRIDE) if text[index : index + ANCHOR_LENGTH] in anchors):
            for start in range(max(0, anchor - STRIDE + 1), anchor + 1):
                if group := self._by_head.get(text[start : start + MIN_LENGTH]):
                    spellings += [(start, start + len(each)) for each in group if text.startswith(each, start)]
                if text[start : start + PART_LENGTH] in self._parts:
                    parts.append((start, start + PART_LENGTH))
        return _merged(spellings + [(start, end) for start, end in _merged(parts) if not (is_complete and is_ordinary(text[start:end]))])

    def _replace(self, text: str) -> str:
        kept: list[str] = []
        position = 0
        for start, end in self._spans(text):
            kept.append(text[position:start])
            position = end
        return MASK.join([*kept, text[position:]])

    def _json(self, value: Any) -> Any:
        if isinstance(value, str):
            return self.text(value)
        if isinstance(value, list | tuple):
            return [self._json(item) for item in value]
        if isinstance(value, dict):
            return type(value)({self._json(key): self._json(item) for key, item in value.items()})
        return MASK if isinstance(value, int) and str(value) in self._by_head.get(str(value)[:MIN_LENGTH], ()) else value

    def _mask_outputs(self, outputs: list[dict[str, Any]], is_running: bool) -> None:
        streams: dict[str, list[dict[str, Any]]] = {}
        for output in outputs:
            if "text" in output:
                streams.setdefault(output.get("name", ""), []).append(output)
            for key in output.keys() & {"ename", "evalue", "traceback", "metadata"}:
                output[key] = self._json(output[key])
            for kind, content in output.get("data", {}).items():
                if not BINARY_TYPES.match(kind):
                    output["data"][kind] = self._json(content)
        for chunks in streams.values():
            texts = ["".join(chunk["text"]) for chunk in chunks]
            whole = "".join(texts)
            expected = self.text(whole[: self.settled_length(whole)] if is_running else whole)
            if expected == whole:
                continue
            stream = self.stream()
            texts = [stream.feed(text) for text in texts]
            texts[-1] += "" if is_running else stream.flush()
            # Only the whole text shows a value that both colors and chunks interrupt.
            if "".join(texts) != expected:
                texts = [expected] + [""] * (len(texts) - 1)
            for chunk, text in zip(chunks, texts, strict=True):
                chunk["text"] = text


# The supervisor masks the log of every kernel, and the index of a large secret takes megabytes.
_shared_masker = lru_cache(1)(Masker)


class MaskedStream:
    """Masks text that arrives in pieces, on channels such as stdout and stderr."""

    def __init__(self, masker: Masker) -> None:
        self._masker = masker
        self._held: dict[str, str] = {}

    def feed(self, text: str, channel: str = "") -> str:
        """Returns masked text, and holds back an end that may begin a value."""
        text = self._held.get(channel, "") + text
        length = self._masker.settled_length(text)
        self._held[channel] = text[length:]
        return self._masker.text(text[:length])

    def flush(self) -> str:
        """Returns what has been held back, masked."""
        return "".join(self._masker.text(self._held.pop(channel)) for channel in list(self._held))
