"""One execution of one cell, as supervisor, share, server and page exchange it."""

import posixpath
from dataclasses import dataclass, field, fields
from itertools import groupby
from typing import Any, NamedTuple

Json = dict[str, Any]
# A position in a run's output: the number of a piece, and an offset in its text.
Mark = tuple[int, int]


class Piece(NamedTuple):
    """An output in nbformat, which is never changed in place. A long stream has many, so that an update repeats only the last."""

    revision: int
    output: Json


@dataclass
class Run:
    # The id of the execute_request.
    id: str
    path: str
    cell_id: str
    source: str
    requested_at: float
    # The page's description of the notebook that ran (`Hint` in api.ts). Other clients send none.
    hint: Json | None = None
    # If a console shares the kernel, an unknown cell may be one of the console's.
    is_in_notebook: bool = True
    # queued, running or ended
    state: str = "queued"
    # The state in which the kernel was lost.
    lost: str | None = None
    count: int | None = None
    prompt: Json | None = None
    # The client that sent it is connected, and is responsible for saving.
    is_attended: bool = True
    # When it ended, if it was attended then.
    delivered_at: float | None = None
    # The journal's revision at the last change, and at the last change of outputs or count.
    revision: int = 0
    content_revision: int = 0
    pieces: dict[int, Piece] = field(default_factory=dict)
    # A message for the user, if the kernel was lost for a reason that would recur. A journal may lack this field.
    lost_reason: str | None = None
    # A run replaces its cell's earlier one. These fields keep what a merge needs of that one; a journal may lack them.
    # When the cell was first sent with this code, if that was in an earlier run.
    first_requested_at: float | None = None
    # It followed a cell that has since run again with other code.
    follows_replaced_code: bool = False
    # These fields are for losses.py; a journal may lack them.
    # The process that got the request, and the request's number there. None before that, and after the user has stopped the process.
    order: list[Any] | None = None
    # The status of the reply.
    reply: str | None = None
    # The supervisor is certain that the kernel has not started it.
    never_ran: bool = False
    # The journal ended before the run did.
    is_stale: bool = False

    @property
    def cell_key(self) -> tuple[str, str]:
        """
        Returns the key under which a run replaces an earlier one. The same cell in another state of the file, as on a branch, has another
        key.
        """
        return self.cell_id, str((self.hint or {}).get("base"))

    @property
    def replaces(self) -> str:
        """The id of the run that the cell showed before, if the page names one."""
        return str((self.hint or {}).get("replaces"))

    @property
    def end(self) -> Mark:
        last = max(self.pieces, default=0)
        return last, len(self.pieces[last].output.get("text", "")) if self.pieces else 0

    def pieces_after(self, mark: Mark | None) -> dict[int, Piece]:
        if mark is None:
            return self.pieces
        first, offset = mark
        later = {number: piece for number, piece in self.pieces.items() if number > first}
        if (piece := self.pieces.get(first)) and (rest := piece.output.get("text", "")[offset:]):
            return {first: Piece(piece.revision, {**piece.output, "text": rest}), **later}
        return later

    def outputs(self, after: Mark | None = None) -> list[Json]:
        outputs: list[Json] = []
        for name, group in groupby((piece.output for piece in self.pieces_after(after).values()), lambda output: output.get("name")):
            adjacent = list(group)
            outputs += adjacent if name is None else [stream(name, "".join(output["text"] for output in adjacent))]
        return outputs

    def update_since(self, revision: int, after: Mark | None = None) -> Json:
        """Returns the run as JSON, without the outputs that a reader at `revision` already has."""
        pieces = [[number, at, output if at > revision else None] for number, (at, output) in self.pieces_after(after).items()]
        return {**vars(self), "pieces": pieces}


def key_of(path: str) -> str:
    return posixpath.normpath(f"/{path}").strip("/")


def stream(name: str, text: str) -> Json:
    return {"output_type": "stream", "name": name, "text": text}


@dataclass
class Runs:
    """The runs of one kernel, in the order of their requests."""

    by_id: dict[str, Run] = field(default_factory=dict)
    revision: int = 0

    def update_since(self, revision: int) -> Json:
        changed = [run.update_since(revision) for run in self.by_id.values() if run.revision > revision]
        return {"revision": self.revision, "ids": list(self.by_id), "changed": changed}

    def updated(self, update: Json) -> "Runs":
        """Returns the runs after an update, which must start at this revision or an earlier one. Fields of later releases are ignored."""
        if update["revision"] <= self.revision:
            return self
        runs = dict(self.by_id)
        for run in update["changed"]:
            pieces = {number: Piece(at, output) if output else runs[run["id"]].pieces[number] for number, at, output in run["pieces"]}
            values: Json = {one.name: run[one.name] for one in fields(Run) if one.name in run} | {"pieces": pieces}
            runs[run["id"]] = Run(**values)
        return Runs({run_id: runs[run_id] for run_id in update["ids"]}, update["revision"])
