"""A notebook as it was read for a merge. Everything here blocks, so it belongs in a thread."""

import hashlib
import json
import os
import time
from collections.abc import Collection, Generator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import cast

from nbformat import from_dict, v4
from nbformat.sign import NotebookNotary

from regent_jupyter.contents.atomic import KeepPrevious, Previous, replacement_file, writable_target
from regent_jupyter.contents.staging import staged_path

from .runs import Json

# An older lock is that of a git that was killed, or that waits for a commit message.
GIT_LOCK_S = 30


class ChangedError(Exception):
    """Another program has written the file since it was read, or may be about to."""


def stamp_of(modified: datetime, size: int) -> list[float]:
    return [modified.timestamp(), size]


def _stamp(status: os.stat_result) -> list[float]:
    return stamp_of(datetime.fromtimestamp(status.st_mtime, UTC), status.st_size)


def present_stamp(os_path: str) -> list[float] | None:
    with suppress(FileNotFoundError, NotADirectoryError):
        return _stamp(os.stat(os_path))
    return None


def hash_of(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def normalized(stored: Json) -> Json:
    """Joins multiline strings. nbformat.reads() would also invent cell ids. Raises ValueError."""
    try:
        notebook = v4.to_notebook(stored)
        if notebook["nbformat"] == 4 and all(isinstance(cell["source"], str) and cell["cell_type"] for cell in notebook["cells"]):
            return notebook
    except (AttributeError, LookupError, TypeError):
        pass
    raise ValueError("it is not a notebook of format 4")


def serialized(notebook: Json) -> bytes:
    return f"{v4.writes(from_dict(notebook))}\n".encode()


def _is_git_busy(path: str) -> bool:
    """Whether an enclosing repository has a recent index.lock, which git creates before it replaces a file."""
    for folder in Path(path).parents:
        with suppress(OSError, ValueError):
            git = folder / ".git"
            # In a worktree or a submodule, `.git` is a file that names the folder.
            git = folder / git.read_text().removeprefix("gitdir:").strip() if git.is_file() else git
            return abs(time.time() - (git / "index.lock").stat().st_mtime) < GIT_LOCK_S
    return False


class NotebookFile:
    def __init__(self, os_path: str) -> None:
        self.path = os_path
        with open(os_path, "rb") as file:
            self.status = os.fstat(file.fileno())
            self._content = file.read()
        self.stamp = _stamp(self.status)
        self.hash = hash_of(self._content)
        self.is_writable = os.access(os_path, os.W_OK)
        self.notebook = normalized(json.loads(self._content))

    def with_trust(self, notary: NotebookNotary, merged: Json, own_cells: Collection[int]) -> Json:
        """A copy of `merged` whose cells are marked as a page would mark them: trusted if they were before, or ran in the user's kernel."""
        notebook, was_trusted = cast(Json, from_dict(merged)), notary.check_signature(self.notebook)
        for index, cell in enumerate(notebook["cells"]):
            if cell["cell_type"] == "code":
                cell.setdefault("metadata", {})["trusted"] = was_trusted or index in own_cells
        return notebook

    def replace(self, content: bytes, keep: KeepPrevious | None) -> list[float]:
        """Replaces the file's content, and returns the new stamp. Raises ChangedError if the file has changed meanwhile."""

        def keep_linked(previous: Previous) -> bool:
            # The second link is that of `_undoing_if_written`.
            return keep is not None and keep(previous._replace(can_link=not previous.is_in_place and previous.status.st_nlink <= 2))

        with self._undoing_if_written(content), replacement_file(self.path, keep=keep_linked, check=self._check_status) as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
            written = os.fstat(file.fileno())
            if Path(self.path).read_bytes() != self._content:
                raise ChangedError
        # A file that is rewritten in place has its own time.
        status = os.stat(self.path)
        return _stamp(status if status.st_ino == self.status.st_ino and Path(self.path).read_bytes() == content else written)

    @contextmanager
    def _undoing_if_written(self, content: bytes) -> Generator[None]:
        """Puts the replaced file back if it was written after the last check. It is the same inode, so its writer can go on."""
        target = writable_target(self.path)
        with staged_path(target, self.status.st_dev) as replaced:
            # Not every file system has hard links.
            with suppress(OSError):
                os.link(target, replaced)
            yield
            with suppress(FileNotFoundError):
                # The merge itself may have written in place.
                if Path(replaced).read_bytes() not in (self._content, content) and Path(target).read_bytes() == content:
                    os.replace(replaced, target)
                    raise ChangedError
                os.unlink(replaced)

    def _check_status(self) -> None:
        if _is_git_busy(self.path):
            raise ChangedError
        # A stat by path may be answered from the cache.
        with open(self.path, "rb") as file:
            status = os.fstat(file.fileno())
        if (status.st_ino, _stamp(status)) != (self.status.st_ino, self.stamp):
            raise ChangedError
