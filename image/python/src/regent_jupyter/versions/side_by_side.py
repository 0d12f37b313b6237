"""
Compares two files for the panel: `side_by_side.py NAME OLD NEW` prints a JSON list of sections, or null for content that it cannot show.
image/extension/versions/api.ts has the types. This is a program, because difflib can take quadratic time and cannot be interrupted.
"""

import base64
import json
import mimetypes
import re
import sys
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from difflib import SequenceMatcher
from itertools import groupby, zip_longest
from pathlib import Path
from typing import Any, NamedTuple

Json = dict[str, Any]
type Pair[T] = tuple[T | None, T | None]

# In order of preference. An <img> runs no script, not even that of an SVG.
IMAGE_TYPES = ("image/png", "image/jpeg", "image/gif", "image/webp", "image/svg+xml")
CONTEXT_LINES = 3
MAX_PART_ROWS, MAX_ROWS, MAX_LINE_LENGTH = 2000, 10_000, 2000
# Above this number of candidate pairs, items are paired by their position.
MAX_COMPARISONS = 2500
MIN_SIMILARITY = 0.4
WORD = re.compile(r"\w+|\s+|.")
TERMINAL_CODE = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")


class Line(NamedTuple):
    number: int
    text: str


class Cell(NamedTuple):
    number: int
    id: str
    type: str
    source: str
    output: str = ""
    # The forms of the output that are neither plain text nor an image, such as HTML, as text.
    rich_output: str = ""
    images: tuple[str, ...] = ()
    metadata: str = ""


NO_CELL = Cell(0, "", "", "")


def sections(name: str, old: bytes, new: bytes) -> list[Json] | None:
    if (media_type := mimetypes.guess_file_type(name)[0]) in IMAGE_TYPES:
        images = ([_image_url(media_type, content)] if content else [] for content in (old, new))
        return [_section("", "changed", {"": _image_rows(*images)})]
    if b"\0" in old or b"\0" in new:
        return None
    if name.endswith(".ipynb"):
        # A damaged notebook is compared as text, and so are two that differ in nothing that the cells show.
        with suppress(ValueError, LookupError, TypeError, AttributeError):
            found = _notebook_sections(*(json.loads(content or '{"cells": []}') for content in (old, new)))
            if any(section["status"] != "unchanged" for section in found):
                return found
    return [_section("", "changed", {"": _text_rows(old.decode(errors="replace"), new.decode(errors="replace"))})]


def _notebook_sections(old: Json, new: Json) -> list[Json]:
    old_cells, new_cells = ([_read_cell(number, cell) for number, cell in enumerate(notebook["cells"], 1)] for notebook in (old, new))
    keys = [lambda cell: cell.id or id(cell), lambda cell: (cell.type, cell.source)]
    pairs = _align(old_cells, new_cells, keys, lambda cell: cell.source)
    found: list[Json] = []
    for is_same, run in groupby(pairs, lambda pair: (pair[0] or NO_CELL)[2:] == (pair[1] or NO_CELL)[2:]):
        if not is_same:
            found += (_cell_section(*pair) for pair in run)
        else:
            count = len(list(run))
            found.append(_section(f"{count} unchanged {'cell' if count == 1 else 'cells'}", "unchanged", {}))
    if old.get("metadata") != new.get("metadata") and old["cells"] and new["cells"]:
        found.append(_section("Notebook metadata", "changed", {"": _text_rows(*(_as_text(each.get("metadata")) for each in (old, new)))}))
    return found


def _cell_section(before: Cell | None, after: Cell | None) -> Json:
    old, new = before or NO_CELL, after or NO_CELL
    is_output_same = (old.output, old.images) == (new.output, new.images)
    parts = {
        "": _text_rows(old.source, new.source),
        "Output": [] if is_output_same else _text_rows(old.output, new.output) + _image_rows(old.images, new.images),
        "Rich output, as text": _changed_rows(old.rich_output, new.rich_output) if is_output_same else [],
        "Metadata": _changed_rows(old.metadata, new.metadata),
    }
    types = " to ".join(dict.fromkeys(cell.type for cell in (before, after) if cell))
    return _section(f"Cell {new.number or old.number} ({types})", "changed" if before and after else "added" if after else "removed", parts)


def _section(title: str, status: str, parts: dict[str, list[Json]]) -> Json:
    return {"title": title, "status": status, "parts": [{"label": label, "rows": rows} for label, rows in parts.items() if rows]}


def _read_cell(number: int, cell: Json) -> Cell:
    texts: list[str] = []
    rich: list[str] = []
    images = [url for bundle in cell.get("attachments", {}).values() if (url := _image_of(bundle))]
    for output in cell.get("outputs", []):
        bundle = output.get("data", {})
        if url := _image_of(bundle):
            images.append(url)
        elif output["output_type"] == "error":
            texts.append("\n".join(output.get("traceback") or [f"{output['ename']}: {output['evalue']}"]))
        else:
            texts.append(_as_text(output.get("text", bundle.get("text/plain", f"[{', '.join(bundle)}]"))))
        rich += (_as_text(bundle[each]) for each in sorted(bundle) if each not in (*IMAGE_TYPES, "text/plain"))
    lines = (line for text in texts for line in TERMINAL_CODE.sub("", text).removesuffix("\n").split("\n"))
    # A progress bar returns to the start of its line for each step.
    shown = "\n".join(line.rstrip("\r").rpartition("\r")[2] for line in lines)
    # The times of a run differ whenever the cell has run again.
    metadata = {key: value for key, value in cell.get("metadata", {}).items() if key not in ("execution", "trusted")}
    identity = (number, str(cell.get("id", "")), str(cell["cell_type"]))
    return Cell(*identity, _as_text(cell["source"]), shown, "\n".join(rich), tuple(images), _as_text(metadata))


def _as_text(value: Any) -> str:
    if isinstance(value, str | list) and all(isinstance(line, str) for line in value[:1]):
        return value if isinstance(value, str) else "".join(value)
    return json.dumps(value, indent=1, sort_keys=True, ensure_ascii=False) if value else ""


def _image_of(bundle: Json) -> str | None:
    if (media_type := next((each for each in IMAGE_TYPES if each in bundle), None)) is None:
        return None
    data = _as_text(bundle[media_type])
    return _image_url(media_type, data.encode(errors="replace") if media_type == "image/svg+xml" else base64.b64decode(data))


def _image_url(media_type: str | None, content: bytes) -> str:
    return f"data:{media_type};base64,{base64.b64encode(content).decode()}"


def _image_rows(old: Sequence[str], new: Sequence[str]) -> list[Json]:
    pairs = _align(old, new, [str], None)
    return [{"old": left and {"image": left}, "new": right and {"image": right}, "isChanged": left != right} for left, right in pairs]


def _changed_rows(old: str, new: str) -> list[Json]:
    return [] if old == new else _text_rows(old, new)


def _text_rows(old: str, new: str) -> list[Json]:
    # A final line break shows as an empty line if only one side has it.
    if all(text.endswith("\n") for text in (old, new) if text):
        old, new = old.removesuffix("\n"), new.removesuffix("\n")
    old_lines, new_lines = ([Line(*each) for each in enumerate(text.split("\n"), 1)] if text else [] for text in (old, new))
    rows: list[Json] = []
    for is_same, group in groupby(_align(old_lines, new_lines, [lambda line: line.text], lambda line: line.text), _is_same_line):
        run = list(group)
        if is_same and len(run) > 2 * CONTEXT_LINES + 1:
            notice = {"notice": f"{len(run) - 2 * CONTEXT_LINES} unchanged lines"}
            rows += [*map(_line_row, run[:CONTEXT_LINES]), notice, *map(_line_row, run[-CONTEXT_LINES:])]
        else:
            rows += map(_line_row, run[: MAX_PART_ROWS + 1])
        if len(rows) > MAX_PART_ROWS:
            return [*rows[:MAX_PART_ROWS], {"notice": "Further lines are not shown."}]
    return rows


def _is_same_line(pair: Pair[Line]) -> bool:
    return pair[0] is not None and pair[1] is not None and pair[0].text == pair[1].text


def _line_row(pair: Pair[Line]) -> Json:
    """Returns the row for a pair of lines. Each side's `pieces` alternate between unchanged and changed text."""
    is_same = _is_same_line(pair)
    texts = [line.text if line else "" for line in pair]
    texts = [text if len(text) <= MAX_LINE_LENGTH else f"{text[:MAX_LINE_LENGTH]}…" for text in texts]
    pieces = [[text] for text in texts]
    if not is_same and all(pair):
        words = [WORD.findall(text.replace("\r", "␍")) for text in texts]
        if (matcher := SequenceMatcher(None, words[0], words[1])).ratio() >= MIN_SIMILARITY:
            pieces = [[""], [""]]
            for tag, *bounds in matcher.get_opcodes():
                for side in (0, 1):
                    text = "".join(words[side][bounds[2 * side] : bounds[2 * side + 1]])
                    pieces[side][-1:] = [pieces[side][-1] + text] if tag == "equal" else [pieces[side][-1], text, ""]
    old, new = (line and {"number": line.number, "pieces": each} for line, each in zip(pair, pieces, strict=True))
    return {"old": old, "new": new, "isChanged": not is_same}


def _align[T](
    old: Sequence[T], new: Sequence[T], keys: Sequence[Callable[[T], Hashable]], text: Callable[[T], str] | None
) -> Iterator[Pair[T]]:
    """Pairs the items that are equal by the first key, then those between them by the next key, and finally by their `text`."""
    if not (keys and old and new):
        yield from _align_similar(old, new, text)
        return
    left, right = ([keys[0](item) for item in items] for items in (old, new))
    # Ignoring frequent items, such as empty lines, makes a long comparison much faster, but less exact.
    matcher = SequenceMatcher(None, left, right, autojunk=len(right) > MAX_PART_ROWS)
    for tag, start, end, new_start, new_end in matcher.get_opcodes():
        runs = old[start:end], new[new_start:new_end]
        yield from zip(*runs, strict=True) if tag == "equal" else _align(*runs, keys[1:], text)


def _align_similar[T](old: Sequence[T], new: Sequence[T], text: Callable[[T], str] | None) -> Iterator[Pair[T]]:
    start = new_start = 0
    if text and 1 < len(old) * len(new) <= MAX_COMPARISONS:
        old_words, new_words = ([set(re.findall(r"\w+", text(item))) for item in items] for items in (old, new))
        for index, words in enumerate(old_words):
            scores = [2 * len(words & other) / (len(words) + len(other) or 1) for other in new_words[new_start:]]
            if (best := max(scores, default=0)) >= MIN_SIMILARITY:
                match = new_start + scores.index(best)
                yield from zip_longest(old[start:index], new[new_start:match])
                yield old[index], new[match]
                start, new_start = index + 1, match + 1
    yield from zip_longest(old[start:], new[new_start:])


def _limited(found: list[Json]) -> list[Json]:
    count = 0
    for index, section in enumerate(found):
        if count > MAX_ROWS:
            return [*found[:index], _section("Further differences are not shown.", "unchanged", {})]
        count += 1 + sum(len(part["rows"]) for part in section["parts"])
    return found


if __name__ == "__main__":
    result = sections(sys.argv[1], *(Path(file).read_bytes() for file in sys.argv[2:]))
    print(json.dumps(result and _limited(result)))
