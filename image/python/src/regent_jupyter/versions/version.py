"""The record of one version. Paths are relative to Jupyter's root, and normalized."""

import time
from typing import Literal, NamedTuple

Kind = Literal["save", "checkpoint", "deleted"]
FileType = Literal["file", "directory", "other"]


class Version(NamedTuple):
    id: int
    # When the content was replaced, deleted or made a checkpoint. For a last save, when it was saved.
    at_ms: int
    path: str
    kind: Kind
    modified_s: float
    size: int
    mode: int = 0o600
    type: FileType = "file"
    # Without a blob, the content is in the trash.
    blob: str = ""
    # Bytes on the share; 0 until a deletion has been measured.
    stored: int = 0
    # The id of the deletion that removed this version's file. It separates the version from a new file of the same name.
    deletion: int = 0
    # The number of files in a deleted folder that were too large to keep.
    omitted: int = 0
    # For a checkpoint, `modified_s` of the copy that was then in .ipynb_checkpoints. A copy with another time was made later.
    supersedes: float | None = None
    # Marks the content that Jupyter saved last. It is listed only once another program has changed or removed the file.
    is_last_save: bool = False
    # With logins, who saved this content, made the checkpoint or deleted the file. Empty if that is unknown.
    author: str = ""
    # For a blob, the encoded `Access` of its file. A stored version may have only `mode`.
    access: str = ""

    @property
    def is_deleted_outside(self) -> bool:
        """Whether it stands for a file or folder that another program has removed (outside.py)."""
        return self.kind == "deleted" and not self.deletion


def now_ms() -> int:
    return int(time.time() * 1000)


def is_live_checkpoint(version: Version) -> bool:
    return version.kind == "checkpoint" and not version.deletion


def is_within(path: str, top: str) -> bool:
    return top in ("", path) or path.startswith(f"{top}/")


def moved(version: Version, old: str, new: str) -> Version:
    return version._replace(path=new + version.path.removeprefix(old))
