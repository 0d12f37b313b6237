"""
Whether a kernel's variables are saved. The kernel writes this to the share, where any Jupyter can read it, even during a cell.

    state       off, saving, saved, partial or failed
    cell        the last saved cell, if the state is saved or partial
    problems    reasons by variable; the key * stands for all of them
    size        the bytes of the saved variables, if the state is saved or partial
"""

from __future__ import annotations

import json
import os
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypedDict

import regent

from . import room
from .threads import UntracedThread

# Consecutive cells share one write.
DELAY_S = 0.25
RETRY_S = 2


class Status(TypedDict):
    state: str
    cell: int | None
    problems: dict[str, str]
    size: int | None


def failed(reason: str) -> Status:
    return Status(state="failed", cell=None, problems={"*": reason}, size=None)


def _path(kernel_id: str) -> Path:
    return regent.FOLDER / f"{os.path.basename(kernel_id)}.data/status"


def read_status(kernel_id: str) -> Status:
    """Raises OSError if the share fails."""
    try:
        with _path(kernel_id).open("rb") as file:
            status: Status = json.loads(file.readline())
        if status["state"] in ("saved", "partial") and _path(kernel_id).with_name(room.DROPPED).exists():
            problems = status["problems"] | {"large variables": room.REASON}
            return Status(state="partial", cell=status["cell"], problems=problems, size=None)
        return status
    except (FileNotFoundError, NotADirectoryError, ValueError):
        return Status(state="off", cell=None, problems={}, size=None)


class StatusWriter(UntracedThread):
    """Writes in the background, so that no cell waits for it."""

    def __init__(self, kernel_id: str, read: Callable[[], Status | None]) -> None:
        """`read` returns None while checkpoints are off."""
        super().__init__(target=self._write_changes, name="regent-status", daemon=True)
        self._path, self._read = _path(kernel_id), read
        self._written: Status | None = None
        self._changed = threading.Event()
        self._lock = threading.Lock()
        self.start()

    def update(self) -> None:
        self._changed.set()

    def remove(self) -> None:
        with self._lock, suppress(OSError):
            self._written = None
            self._path.unlink()

    def _write_changes(self) -> None:
        while self._changed.wait():
            time.sleep(DELAY_S)
            self._changed.clear()
            try:
                with self._lock:
                    if (status := self._read()) and status != self._written:
                        self._write(status)
            except OSError:
                time.sleep(RETRY_S)
                self.update()

    def _write(self, status: Status) -> None:
        """Overwrites the first line in place, which works on a full share."""
        written, self._written = self._written, None
        if not written:
            for folder in (regent.FOLDER, self._path.parent):
                folder.mkdir(0o700, parents=True, exist_ok=True)
        descriptor = os.open(self._path, os.O_WRONLY | os.O_CREAT, 0o600)
        try:
            os.write(descriptor, f"{json.dumps(status)}\n".encode())
        finally:
            os.close(descriptor)
        self._written = status
