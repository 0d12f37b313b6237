"""Compares two versions. Other processes do the work, because difflib takes quadratic time and would hold the interpreter lock."""

import hashlib
import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Any

import nbformat

MAX_INPUT_BYTES = 32 << 20
MAX_LINES, MAX_LINE_LENGTH = 5000, 2000
TIMEOUT_S = 10
TOO_LARGE = "The versions are too large to compare."


def compare(path: str, old: bytes, new: bytes) -> str:
    """Returns the hunks of a diff, or a message if the contents are binary or too large. Returns "" if they are equal."""
    if old == new:
        return ""
    if b"\0" in old or b"\0" in new:
        return f"The binary contents differ ({len(old)} and {len(new)} bytes)."
    # Notebooks that differ only in their metadata are compared as JSON.
    return (path.endswith(".ipynb") and _diff(_cells_as_text(old), _cells_as_text(new))) or _diff(old, new)


def sections(path: str, old: bytes, new: bytes) -> list[Any] | None:
    """Returns the differences for the side-by-side view, or None if there are none or only `compare` can describe them."""
    if old == new:
        return None
    with NamedTemporaryFile() as old_file, NamedTemporaryFile() as new_file:
        for file, content in ((old_file, old), (new_file, new)):
            file.write(content)
            file.flush()
        command = [sys.executable, "-I", "-S", Path(__file__).with_name("side_by_side.py"), path, old_file.name, new_file.name]
        try:
            return json.loads(subprocess.run(command, capture_output=True, timeout=TIMEOUT_S, check=True).stdout)
        except (OSError, subprocess.SubprocessError):
            return None


def _diff(old: bytes, new: bytes) -> str:
    with NamedTemporaryFile() as file:
        file.write(old)
        file.flush()
        try:
            result = subprocess.run(["/usr/bin/diff", "-ua", file.name, "-"], input=new, capture_output=True, timeout=TIMEOUT_S)
        except subprocess.TimeoutExpired:
            return TOO_LARGE
    # Status 1 means that the inputs differ.
    if result.returncode != 1:
        result.check_returncode()
    lines = result.stdout.decode(errors="replace").removesuffix("\n").split("\n", MAX_LINES + 2)[2:]
    shown = [line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]}…" for line in lines[:MAX_LINES]]
    return "\n".join([*shown, "Further differences are not shown."] if len(lines) > MAX_LINES else shown)


def _cells_as_text(content: bytes) -> bytes:
    # nbformat raises many kinds of error for a damaged notebook, which is then compared as it is.
    with suppress(Exception):
        cells = nbformat.reads(content.decode(), as_version=4).cells
        return "".join(part.removesuffix("\n") + "\n" for cell in cells for part in _parts_of(cell)).encode(errors="replace")
    return content


def _parts_of(cell: Any) -> Iterator[str]:
    yield f"[{cell.cell_type} cell]"
    yield cell.source
    for output in cell.get("outputs", []):
        yield "[output]"
        if output.output_type == "stream":
            yield output.text
        elif output.output_type == "error":
            yield f"{output.ename}: {output.evalue}"
        for media_type, data in sorted(output.get("data", {}).items()):
            yield data if media_type == "text/plain" else f"<{media_type} {hashlib.sha256(json.dumps(data).encode()).hexdigest()[:8]}>"
