"""A group of files as an uncompressed ZIP archive. Compression would take longer than the install, and backups compress anyway."""

import io
import os
import stat
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import IO, override
from urllib.parse import quote, unquote

from .errors import warn
from .tree import File

# Each read or write on the share is a round trip.
_CHUNK_BYTES = 1 << 20
# As in a wheel, this stands for the interpreter of whichever environment a script is extracted into.
_SHEBANG = b"#!python"

# Called with the number of bytes that are about to be written, and may raise.
Progress = Callable[[int], None]


class _Stream(io.FileIO):
    """Given a seekable file, zipfile would go back to rewrite each member's header."""

    @override
    def seekable(self) -> bool:
        return False


def pack(venv: Path, files: list[File], target: Path, progress: Progress) -> None:
    with io.BufferedWriter(_Stream(target, "x"), _CHUNK_BYTES) as output:
        with zipfile.ZipFile(output, "w") as archive:
            for file in files:
                _add(archive, venv, file, progress)
        output.flush()
        os.fsync(output.fileno())


def _add(archive: zipfile.ZipFile, venv: Path, file: File, progress: Progress) -> None:
    path, mode = f"{venv}/{file.path}", file.status.st_mode
    # ZIP has no names that are not UTF-8.
    member = zipfile.ZipInfo(quote(file.path, errors="surrogateescape") + "/" * stat.S_ISDIR(mode))
    member.external_attr, member.file_size = mode << 16, file.status.st_size
    if stat.S_ISDIR(mode):
        archive.writestr(member, b"")
    elif stat.S_ISLNK(mode):
        archive.writestr(member, os.fsencode(_link_target(venv, path)))
    else:
        try:
            source = open(path, "rb")
        except PermissionError:
            warn(f"{path} is not readable, so it is left out")
            return
        with source, archive.open(member, "w") as target:
            _copy(source, target, progress, (_shebang(venv), _SHEBANG) if file.path.startswith("bin/") else None)


def _link_target(venv: Path, path: str) -> str:
    """A relative link that leaves the environment would break in another place."""
    target = os.readlink(path)
    absolute = os.path.normpath(os.path.join(os.path.dirname(path), target))
    return target if Path(absolute).is_relative_to(venv) else absolute


def unpack(source: Path, folder: Path, venv: Path, progress: Progress) -> None:
    """Extracts into `folder` what will be moved to `venv`. Raises BadZipFile if the archive is damaged."""
    with open(source, "rb", buffering=_CHUNK_BYTES) as file, zipfile.ZipFile(file) as archive:
        for member in archive.infolist():
            name, mode = unquote(member.filename, errors="surrogateescape"), member.external_attr >> 16
            if ".." in name.split("/"):
                raise zipfile.BadZipFile(f"{name} is outside the environment")
            path = f"{folder}/{name}"
            os.makedirs(os.path.dirname(path), exist_ok=True)
            if stat.S_ISLNK(mode):
                os.symlink(archive.read(member), path)
            elif not stat.S_ISDIR(mode):
                with archive.open(member) as content, open(path, "xb") as target:
                    os.fchmod(target.fileno(), stat.S_IMODE(mode) | stat.S_IRUSR)
                    _copy(content, target, progress, (_SHEBANG, _shebang(venv)) if name.startswith("bin/") else None)


def _shebang(venv: Path) -> bytes:
    return os.fsencode(f"#!{venv}/bin/python")


def _copy(source: IO[bytes], target: IO[bytes], progress: Progress, shebangs: tuple[bytes, bytes] | None) -> None:
    chunk = source.read(_CHUNK_BYTES)
    if shebangs and chunk.startswith(shebangs[0]):
        chunk = chunk.replace(*shebangs, 1)
    while chunk:
        progress(len(chunk))
        target.write(chunk)
        chunk = source.read(_CHUNK_BYTES)
