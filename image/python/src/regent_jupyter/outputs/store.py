"""Journals on the share: one line of JSON per update. Everything here blocks, so it belongs in a thread."""

import json
import os
from contextlib import suppress

from .runs import Json, Runs

FOLDER = "/shared/.jupyter/outputs"
SUFFIX, STAGED = ".jsonl", ".new"


def _path(journal_id: str) -> str:
    return os.path.join(FOLDER, journal_id + SUFFIX)


def _write(path: str, flags: int, value: Json) -> int:
    with open(os.open(path, os.O_WRONLY | flags, 0o600), "wb") as file:
        size = file.write(json.dumps(value).encode() + b"\n")
        file.flush()
        os.fsync(file.fileno())
    return size


def replace_file(path: str, value: Json) -> int:
    """Does not use Jupyter's staging folder, which each new Jupyter empties."""
    try:
        try:
            size = _write(path + STAGED, os.O_CREAT | os.O_TRUNC, value)
        except FileNotFoundError:
            os.makedirs(FOLDER, mode=0o700, exist_ok=True)
            size = _write(path + STAGED, os.O_CREAT | os.O_TRUNC, value)
        os.replace(path + STAGED, path)
    except OSError:
        with suppress(OSError):
            os.unlink(path + STAGED)
        raise
    return size


def replace(journal_id: str, update: Json) -> int:
    """`update` must start at revision 0. Returns the number of bytes written."""
    return replace_file(_path(journal_id), update)


def append(journal_id: str, update: Json) -> int:
    return _write(_path(journal_id), os.O_APPEND, update)


def read(journal_id: str) -> Runs:
    """Stops at a damaged line, which a writer that was killed leaves."""
    runs = Runs()
    with suppress(FileNotFoundError, ValueError, LookupError, TypeError), open(_path(journal_id), "rb") as file:
        for line in file:
            runs = runs.updated(json.loads(line))
    return runs


def stamp(journal_id: str) -> tuple[float, int] | None:
    """The modification time and the size."""
    with suppress(FileNotFoundError):
        status = os.stat(_path(journal_id))
        return status.st_mtime, status.st_size
    return None


def remove(journal_id: str) -> None:
    for suffix in ("", STAGED):
        with suppress(FileNotFoundError):
            os.unlink(_path(journal_id) + suffix)


def journal_ids() -> set[str]:
    with suppress(FileNotFoundError):
        return {name.rpartition(SUFFIX)[0] for name in os.listdir(FOLDER) if SUFFIX in name}
    return set()
