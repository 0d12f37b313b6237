"""The latest run of each cell of one kernel. It reads only the Jupyter protocol, so it works for any language, and it does no I/O."""

import json
import math
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from .area import FIELDS, Area, count_of, output_of, text_of
from .runs import Json, Mark, Run, Runs, key_of

CELL_BYTES, KERNEL_BYTES, LEAST_CELL_BYTES = 16 << 20, 64 << 20, 256 << 10
# Above this number, runs that are in their file are forgotten.
MOST_RUNS = 2_000
HIDDEN_REPLY = "········"
DECODER = json.JSONDecoder(parse_constant=lambda _: None, parse_float=lambda text: number if math.isfinite(number := float(text)) else None)


def _dict(value: Any) -> Json:
    return value if isinstance(value, dict) else {}


def _parse(part: bytes) -> Json:
    """Replaces what a notebook cannot hold: invalid UTF-8, lone surrogates, NaN and infinity."""
    with suppress(ValueError, RecursionError):
        value = DECODER.decode(part.decode(errors="replace"))
        if b"\\ud" in part or b"\\uD" in part:
            value = json.loads(json.dumps(value, ensure_ascii=False).encode(errors="replace"))
        return _dict(value)
    return {}


def _hint(metadata: Json) -> Json | None:
    """
    Returns the `Hint` (api.ts) in a request's metadata, or None. The path is None for a request that is no cell of a notebook, such as a
    console's.
    """
    match hint := metadata.get("regent"):
        case {"path": None | str()}:
            return _dict(hint)
    return None


@dataclass
class Recording:
    run: Run
    area: Area
    owner: str
    count: int | None = None
    # The reply and the last output arrive on different sockets, in either order.
    awaited: set[str] = field(default_factory=lambda: {"reply", "idle"})
    page: Json | None = None


class Journal:
    def __init__(self, on_change: Callable[[], None]) -> None:
        self.runs = Runs()
        # The last revision that changed a run without a client.
        self.unattended_revision = 0
        self.paths: set[str] = set()
        # Counts the removals that the earlier lines of the journal's file do not reflect.
        self.erasures = 0
        self._on_change = on_change
        self._recordings: dict[str, Recording] = {}
        self._latest: dict[tuple[str, tuple[str, str]], str] = {}
        self._stored: dict[str, int] = {}
        # The request whose output each Output widget captures.
        self._captures: dict[str, str] = {}
        self._asking: Recording | None = None
        self._size = 0

    def on_request(self, owner: str, parts: list[bytes], sessions: list[list[Any]], fileless: Collection[str] = ()) -> None:
        """
        Starts to record a run if a client's shell message executes a notebook cell. A session is its id, path, name and type. `fileless`
        are paths without a file.
        """
        if b'"cellId"' not in parts[2]:
            return
        header, metadata, content = _parse(parts[0]), _parse(parts[2]), _parse(parts[3])
        hint = _hint(metadata)
        notebooks = (path for _, path, _, kind in sessions if kind == "notebook" and path not in fileless)
        path = hint["path"] if hint else next(notebooks, None)
        match header.get("msg_type"), header.get("msg_id"), path, metadata.get("cellId"), content.get("code"):
            case "execute_request", str(run_id), str(path), str(cell_id), str(source) if not content.get("silent"):
                run = Run(run_id, key_of(path), cell_id, source, time.time(), hint, hint is not None or len(sessions) == 1)
                earlier = self._latest.get((run.path, run.cell_key), "")
                if earlier and not hint:
                    self._succeed(self.runs.by_id[earlier], run)
                self.forget([run_id, run.replaces, earlier])
                self.runs.by_id[run_id], self._recordings[run_id] = run, Recording(run, Area(run), owner)
                self._latest[run.path, run.cell_key] = run_id
                self.paths.add(run.path)
                self._touch(run, changes_content=True)
                self._make_room()
                self._forget_delivered()

    def on_sent(self, request: str, order: list[Any]) -> bool:
        """Notes which process got a request. Returns whether the request is a run."""
        if run := self.runs.by_id.get(request):
            run.order = order
            self._touch(run)
        return run is not None

    def on_stop_requested(self) -> None:
        """The user gives up the results of the finished runs, so no later loss concerns them."""
        for run in self.runs.by_id.values():
            if run.order and not run.lost:
                run.order = None
                self._touch(run)

    def on_message(self, kind: str, request: str, parts: list[bytes]) -> None:
        """Records a kernel's message in its run. `request` is the id of its parent."""
        recording = self._recordings.get(request)
        if kind == "input_request":
            # The next reply may be a password for a request that is not recorded.
            self._asking = None
        if kind == "update_display_data":
            self._update_displays(_parse(parts[3]), len(parts[3]))
        elif kind == "comm_msg":
            if b'"msg_id"' in parts[3]:
                self._track_capture(_parse(parts[3]))
        elif recording is None:
            return
        elif kind in FIELDS or kind in ("stream", "clear_output"):
            if request not in self._captures.values():
                self._add(recording, kind, _parse(parts[3]), len(parts[3]))
        elif recording.run.state != "ended":
            self._advance(recording, kind, parts)

    def on_input_reply(self, parts: list[bytes]) -> None:
        recording, self._asking = self._asking, None
        if recording and recording.run.id in self._recordings and (prompt := recording.run.prompt):
            recording.run.prompt = None
            # A page may still show an earlier request, which could be one for a password.
            parent = _parse(parts[1])
            is_stale = parent.get("msg_type") == "input_request" and parent.get("msg_id") != prompt["header"].get("msg_id")
            value = HIDDEN_REPLY if prompt["password"] or is_stale else _parse(parts[3]).get("value", "")
            self._add(recording, "stream", {"name": "stdin", "text": f"{prompt['text']} {value}\n"}, 0)

    def set_connected(self, owners: Collection[str]) -> None:
        for recording in self._recordings.values():
            if recording.run.is_attended != (recording.owner in owners):
                recording.run.is_attended = recording.owner in owners
                self._touch(recording.run)

    def mark_lost(self, held: Collection[str] = (), reason: str | None = None) -> None:
        """Marks the unfinished runs as ended against the user's will. The `held` ones will go to the next process."""
        for run in self._unfinished(held):
            run.lost = run.lost or run.state
            run.lost_reason = reason
            self._touch(run)

    def mark_unreached(self, held: Collection[str]) -> None:
        """Call this when all messages of a crashed process were read. It may have started one more run without getting to report that."""
        for run in [run for run in self._unfinished(held) if run.state == "queued" and run.reply is None][1:]:
            run.never_ran = True
            self._touch(run)

    def on_exit(self, held: Collection[str]) -> None:
        self._captures.clear()
        for recording in self._recordings.values():
            recording.area.displays.clear()
        for run in self._unfinished(held):
            run.state, run.prompt = "ended", None
            self._touch(run)

    def set_stored(self, revisions: dict[str, int]) -> None:
        """Notes which content revision of each run is stored in a file. Such runs are kept only for late output, while there is room."""
        self._stored = revisions

    def forget(self, run_ids: Collection[str]) -> None:
        for run_id in run_ids:
            if recording := self._recordings.pop(run_id, None):
                del self.runs.by_id[run_id], self._latest[recording.run.path, recording.run.cell_key]
                self._size -= recording.area.size
                self.runs.revision += 1
                self.erasures += 1
                self._on_change()

    def clear(self, run_id: str, mark: Mark) -> None:
        """Removes the output up to `mark`. The rest gets higher numbers, so the mark stays valid and a repeated call does nothing."""
        if (recording := self._recordings.get(run_id)) and any(number <= mark[0] for number in recording.run.pieces):
            area, rest, before = recording.area, recording.run.outputs(mark), recording.area.size
            self.erasures += 1
            self._touch(recording.run, changes_content=True)
            area.clear(waits=False)
            for output in rest:
                if "name" in output:
                    area.write(output["name"], output["text"])
                else:
                    area.add(output, len(str(output)))
            self._limit(area, before)

    def _succeed(self, earlier: Run, run: Run) -> None:
        """Records which code the runs in between have followed. A page's runs state that in their hint."""
        since = earlier.first_requested_at or earlier.requested_at
        if earlier.source.strip() == run.source.strip():
            run.first_requested_at = since
            return
        for other in self.runs.by_id.values():
            if other.requested_at >= since and not other.hint and not other.follows_replaced_code:
                other.follows_replaced_code = True
                self._touch(other)

    def _unfinished(self, held: Collection[str]) -> list[Run]:
        return [run for run in self.runs.by_id.values() if run.state != "ended" and run.id not in held]

    def _advance(self, recording: Recording, kind: str, parts: list[bytes]) -> None:
        run, content = recording.run, _parse(parts[3])
        if (count := count_of(content)) is not None:
            recording.count = count
        match kind, content.get("execution_state"):
            case "status", "busy":
                run.state = "running"
            case "status", "idle":
                recording.awaited.discard("idle")
            case "execute_reply", _:
                recording.awaited.discard("reply")
                run.reply = str(content.get("status"))
                # Some kernels report no status for a request that they skip.
                if content.get("status") in ("abort", "aborted"):
                    recording.awaited.clear()
                    run.never_ran = True
                elif content.get("status") == "ok":
                    payload = content["payload"] if isinstance(content.get("payload"), list) else []
                    recording.page = next((one for one in payload if _dict(one).get("source") == "page"), None)
                    run.lost = None
            case "input_request", _:
                run.prompt = {"text": str(content.get("prompt", "")), "password": bool(content.get("password")), "header": _parse(parts[0])}
                self._asking = recording
        if not recording.awaited:
            if recording.page:
                self._add(recording, "display_data", recording.page, len(str(recording.page)))
            run.state, run.prompt, run.count = "ended", None, recording.count
            run.delivered_at = time.time() if run.is_attended else None
        self._touch(run, changes_content=not recording.awaited)

    def _add(self, recording: Recording, kind: str, content: Json, size: int) -> None:
        self._touch(recording.run, changes_content=True)
        display_id = self._update_displays(content, size) if kind in FIELDS else None
        area, before = recording.area, recording.area.size
        if kind == "clear_output":
            area.clear(waits=bool(content.get("wait")))
        elif kind == "stream":
            area.write(str(content.get("name", "stdout")), text_of(content.get("text", "")))
        else:
            area.add(output_of(kind, content), size, display_id)
        self._limit(area, before)

    def _update_displays(self, content: Json, size: int) -> str | None:
        if not isinstance(display_id := _dict(content.get("transient")).get("display_id"), str):
            return None
        areas = [recording.area for recording in self._recordings.values() if display_id in recording.area.displays.values()]
        for area in areas:
            self._touch(area.run, changes_content=True)
        for area in areas:
            before = area.size
            area.update_display(display_id, output_of("display_data", content), size)
            self._limit(area, before)
        return display_id

    def _track_capture(self, content: Json) -> None:
        match content:
            case {"comm_id": str(widget), "data": {"state": {"msg_id": ""}}}:
                self._captures.pop(widget, None)
            case {"comm_id": str(widget), "data": {"state": {"msg_id": str(request)}}}:
                self._captures[widget] = request

    def _limit(self, area: Area, size_before: int) -> None:
        self._size += area.size - size_before
        self._make_room()
        others = self._size - area.size
        area.trim(max(LEAST_CELL_BYTES, min(CELL_BYTES, KERNEL_BYTES - others)))
        self._size = others + area.size

    def _make_room(self) -> None:
        while self._stored and (self._size > KERNEL_BYTES or len(self._recordings) > MOST_RUNS):
            revision = self._stored.pop(run_id := next(iter(self._stored)))
            if (run := self.runs.by_id.get(run_id)) and run.state == "ended" and run.content_revision <= revision:
                self.forget([run_id])

    def _forget_delivered(self) -> None:
        """
        Drops the oldest delivered runs while the journal exceeds twice its limits. A script may use a new cell id for each request, and
        never save.
        """
        while self._size > 2 * KERNEL_BYTES or len(self._recordings) > 2 * MOST_RUNS:
            if (oldest := next((run for run in self.runs.by_id.values() if run.delivered_at), None)) is None:
                return
            self.forget([oldest.id])

    def _touch(self, run: Run, changes_content: bool = False) -> None:
        run.revision = self.runs.revision = self.runs.revision + 1
        if changes_content:
            run.content_revision = run.revision
        if not run.is_attended:
            self.unattended_revision = run.revision
        self._on_change()
