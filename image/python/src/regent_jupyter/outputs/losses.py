"""
What became of a run whose kernel process was lost, as a pure function. The page adds what it has seen itself (lost-cells.ts).

A journal on the share lags behind its kernel, so it proves that a run has started or finished, but never that it has not. Only the
checkpoint that the next process has restored tells whose results that process has.
"""

from dataclasses import dataclass
from typing import Literal

from .runs import Json, Run

# restored: the kernel has its result. finished: it has not. started, queued: the last known state, after which the run may have finished.
type Fate = Literal["restored", "finished", "interrupted", "started", "queued", "neverRan"]


@dataclass(frozen=True)
class Process:
    """A kernel's present process. The defaults stand for a kernel that was shut down."""

    id: str = ""
    # The other fields are unknown until the process has started.
    is_starting: bool = False
    # It replaces a process that the user did not stop.
    is_recovery: bool = False
    # The report of regent_checkpoint/included.py, or None if it has started without variables.
    restore: Json | None = None

    def includes(self, run: Run) -> bool:
        last = self.restore["included"].get(run.order[0]) if self.restore and run.order else None
        return bool(last and run.order and run.order[1] <= last[0])

    def has_run(self, run: Run) -> bool:
        return run.order is not None and run.order[0] == self.id


def fate_of(run: Run, process: Process) -> Fate | None:
    """None if the run was not affected, or has failed by itself."""
    if run.state != "ended" or (run.reply != "ok" and not run.lost):
        return None
    # A planned move saves the variables after it has interrupted one cell and skipped the others.
    if run.never_ran:
        return "neverRan"
    if run.reply == "error":
        return "interrupted"
    if process.includes(run):
        return "restored"
    if run.reply == "ok":
        return "finished" if process.is_recovery and run.order and not process.has_run(run) else None
    if run.lost == "running":
        return "started" if run.is_stale else "interrupted"
    return "queued"
