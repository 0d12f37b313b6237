"""
Divides a virtual environment into groups of files. A group is stored and replaced as a whole, and is about one package.

The groups follow from names alone, so they also cover files that no installer has recorded.
"""

import hashlib
import os
import re
import stat
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from . import skeleton
from .errors import warn

# Several packages install into these folders. Everything else in them is an entry of some group.
_COMMON = re.compile(r"bin|lib(/python3\.\d+(/site-packages)?)?|share(/jupyter(/labextensions)?)?")
_BLOCK_BYTES = 4096


class File(NamedTuple):
    """Also a folder or a symbolic link. The path is relative to the environment."""

    path: str
    status: os.stat_result


def entries(venv: Path, folder: str = "") -> Iterator[str]:
    with os.scandir(venv / folder) as listing:
        found = sorted((os.path.join(folder, entry.name), entry.is_dir(follow_symlinks=False)) for entry in listing)
    for path, is_folder in found:
        if is_folder and _COMMON.fullmatch(path):
            yield from entries(venv, path)
        elif os.path.basename(path) != "__pycache__" and not skeleton.includes(venv, path):
            yield path


def group_of(entry: str) -> str:
    """`numpy`, `numpy.libs` and `numpy-2.0.dist-info` are one group."""
    folder, name = os.path.split(entry)
    return os.path.join(folder, re.split(r"[-.]", name.lstrip("._"))[0].lower())


def scan(venv: Path, leave_out: tuple[str, ...] = ()) -> dict[str, list[File]]:
    """Parents come before their children. Bytecode caches and special files are left out."""
    groups: dict[str, list[File]] = defaultdict(list)
    for entry in entries(venv):
        if entry not in leave_out:
            groups[group_of(entry)] += _walk(str(venv), entry)
    return {group: files for group, files in groups.items() if files}


def _walk(venv: str, path: str) -> Iterator[File]:
    status = os.lstat(f"{venv}/{path}")
    if stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
        yield File(path, status)
    elif stat.S_ISDIR(status.st_mode):
        try:
            names = sorted(os.listdir(f"{venv}/{path}"))
        except PermissionError:
            warn(f"{venv}/{path} is not readable, so it is left out")
            return
        yield File(path, status)
        for name in names:
            if name != "__pycache__":
                yield from _walk(venv, f"{path}/{name}")


def signature(files: list[File]) -> str:
    """Changes with the files. It ignores ctime, which changes with each hard link from uv's cache."""
    facts = [path if stat.S_ISDIR(status.st_mode) else (path, status.st_mode, status.st_size, status.st_mtime_ns) for path, status in files]
    return hashlib.sha256(ascii(facts).encode()).hexdigest()[:32]


def disk_bytes(files: list[File]) -> int:
    return sum(-(-status.st_size // _BLOCK_BYTES) * _BLOCK_BYTES for _, status in files)
