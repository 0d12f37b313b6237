"""The secrets of `regent secrets set`: their environment variables, and their masking in what a job stores."""

import copy
import html
import json
import os
import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Self
from urllib.parse import quote, quote_plus, unquote

from . import settings

# Names the secrets that a process was started with, which may since have been changed or removed.
NAMES_VARIABLE = "REGENT_SECRET_NAMES"
MASK = "***"
MIN_LENGTH = 6
# pandas shows only the start of a long value, followed by the ellipsis.
ELLIPSIS = "..."
SHORTENED_LENGTHS = range(16, 100)
PASSWORD_IN_URL = re.compile(r"://[^\s:/@]*:([^\s/]+)@")
COLORS = re.compile(r"\x1b\[[0-9;]*[A-Za-z]")
# These hold base64, which a chance match would corrupt.
BINARY_TYPES = re.compile(r"image/(?!svg)|audio/|video/|application/pdf")

# How programs commonly write a string inside other text.
ESCAPES: tuple[Callable[[str], str], ...] = (
    str,
    lambda text: repr(text)[1:-1],
    lambda text: repr(text + '"')[1:-2],
    lambda text: repr(text.encode(errors="replace"))[2:-1],
    lambda text: json.dumps(text)[1:-1],
    lambda text: json.dumps(text, ensure_ascii=False)[1:-1],
    # The JSON of pandas, and of Plotly.
    lambda text: json.dumps(text)[1:-1].replace("/", "\\/"),
    lambda text: re.sub("[<>/]", lambda found: f"\\u{ord(found[0]):04x}", json.dumps(text)[1:-1]),
    html.escape,
    lambda text: html.escape(text, quote=False),
    # The HTML of Jinja.
    lambda text: html.escape(text, quote=False).replace('"', "&#34;").replace("'", "&#39;"),
    lambda text: quote(text, errors="replace"),
    lambda text: quote(text, safe="", errors="replace"),
    lambda text: quote_plus(text, errors="replace"),
    # A terminal, as in `!command`.
    lambda text: text.replace("\n", "\r\n"),
)


def secret_environment() -> dict[str, str]:
    """Returns the variables for a new process. The daemon's file has the format of /proc/PID/environ."""
    try:
        entries = os.fsdecode((settings.FOLDER / "secrets").read_bytes()).split("\0")
    except OSError:
        return {}
    secrets = dict(entry.split("=", 1) for entry in entries if "=" in entry)
    return secrets | {NAMES_VARIABLE: ",".join(secrets)} if secrets else {}


def _spellings(value: str) -> set[str]:
    """
    Returns the forms in which a secret may appear in output: the value, each of its lines and the passwords of its URLs. Each is escaped up
    to twice, as for a repr inside HTML.
    """
    whole = value.strip() if len(value.strip()) >= MIN_LENGTH else value
    passwords = PASSWORD_IN_URL.findall(value)
    texts = {text for text in (whole, *map(str.strip, value.splitlines()), *passwords, *map(unquote, passwords)) if len(text) >= MIN_LENGTH}
    for _ in range(2):
        texts = {escape(text) for text in texts for escape in ESCAPES}
    shortened = {whole[:length] + ELLIPSIS for length in SHORTENED_LENGTHS if length < len(whole)}
    return texts | shortened | {html.escape(text, quote=False) for text in shortened}


class Masker:
    def __init__(self, values: Iterable[str]) -> None:
        # Most spellings of a value start alike, so one search rules them all out.
        self._by_head: dict[str, set[str]] = {}
        for value in values:
            for spelling in _spellings(value):
                self._by_head.setdefault(spelling[:MIN_LENGTH], set()).add(spelling)
        self._short_heads = {head[:length] for head in self._by_head for length in range(1, MIN_LENGTH)}
        self._longest = max((len(each) for group in self._by_head.values() for each in group), default=0)

    @classmethod
    def current(cls, environment: Mapping[str, str] = os.environ) -> Self:
        """Returns a masker for the secrets in a process's environment."""
        return cls(environment.get(name, "") for name in environment.get(NAMES_VARIABLE, "").split(","))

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
            head = text[index : index + MIN_LENGTH]
            if head in self._short_heads or any(each.startswith(text[index:]) for each in self._by_head.get(head, ())):
                return next((start for start, end in self._spans(text) if start < index < end), index)
        return len(text)

    def _spans(self, text: str) -> list[tuple[int, int]]:
        """Finds the values, in order. Overlapping ones are merged, so that no part of either remains."""
        found: list[tuple[int, int]] = []
        for head, spellings in self._by_head.items():
            start = -1
            while (start := text.find(head, start + 1)) >= 0:
                found += [(start, start + len(each)) for each in spellings if text.startswith(each, start)]
        merged: list[tuple[int, int]] = []
        for start, end in sorted(found):
            if merged and start < merged[-1][1]:
                merged[-1] = merged[-1][0], max(end, merged[-1][1])
            else:
                merged.append((start, end))
        return merged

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
