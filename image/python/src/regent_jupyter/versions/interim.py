"""Writes that show a state in the middle of a run. They would push the user's own saves out of the history."""

import os
from collections.abc import Generator
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime

_is_interim = ContextVar("is_interim", default=False)


@contextmanager
def without_versions() -> Generator[None]:
    """Keeps the saves in this block from becoming versions or first checkpoints. Other content that they replace is still kept."""
    token = _is_interim.set(True)
    try:
        yield
    finally:
        _is_interim.reset(token)


def is_interim() -> bool:
    return _is_interim.get()


class InterimFiles:
    """The files that hold an interim state. A failover forgets them, which costs one version too many."""

    def __init__(self) -> None:
        self._stamps: dict[str, tuple[datetime, int]] = {}

    def note_save(self, path: str, modified: datetime, size: int) -> None:
        if is_interim():
            self._stamps[path] = (modified, size)
        else:
            self._stamps.pop(path, None)

    def includes(self, path: str, status: os.stat_result) -> bool:
        return self._stamps.get(path) == (datetime.fromtimestamp(status.st_mtime, UTC), status.st_size)
