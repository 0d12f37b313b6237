"""
Content as loose blobs of a bare git repository, which `git cat-file` reads. They are written directly, because each run of git makes dozens
of lookups on the share. There are no commits or packs, so removing a version frees its space immediately.
"""

import hashlib
import os
import zlib
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import IO

from regent_jupyter.contents.atomic import replacement_file
from regent_jupyter.contents.stream import PIECE_BYTES, Content, busy_error
from regent_jupyter.contents.trees import status_of

from .compression import compressor_for, sample_of
from .files import stored_bytes

# No ref reaches the blobs, so `git gc` would remove them if they were not precious.
CONFIG = "[core]\nrepositoryformatversion = 1\nbare = true\n[extensions]\nobjectformat = sha256\npreciousObjects = true\n"


class DamagedError(Exception):
    """A version's content is missing or does not match its hash."""


class Objects:
    def __init__(self, repository: str, pause: Callable[[], None]) -> None:
        """Uses the repository at this path. `pause` is called between the steps of a write."""
        self._pause = pause
        self._repository = Path(repository)
        self._folder = self._repository / "objects"

    def create(self) -> None:
        self._folder.mkdir(exist_ok=True)
        (self._repository / "refs").mkdir(exist_ok=True)
        for name, text in (("config", CONFIG), ("HEAD", "ref: refs/heads/main\n")):
            if not status_of(path := str(self._repository / name)):
                with replacement_file(path, "ascii") as file:
                    file.write(text)

    def write(self, content: Content) -> tuple[str, int]:
        """Stores content, and returns the blob's name and its size on the share."""
        digest = hashlib.sha256(header := _header(content.size))
        samples: list[bytes] = []
        for piece in content:
            digest.update(piece)
            samples.append(sample_of(piece))
        path = self.path(blob := digest.hexdigest())
        if status := status_of(str(path)):
            return blob, stored_bytes(status.st_size)
        path.parent.mkdir(parents=True, exist_ok=True)
        compressor = compressor_for(samples)
        with replacement_file(str(path)) as file:
            file.write(compressor.compress(header))
            digest = hashlib.sha256(header)
            for piece in content:
                self._pause()
                digest.update(piece)
                file.write(compressor.compress(piece))
            if digest.hexdigest() != blob:
                raise busy_error()
            file.write(compressor.flush())
            return blob, stored_bytes(file.tell())

    def remove(self, blob: str) -> None:
        self.path(blob).unlink(missing_ok=True)

    def has(self, blob: str) -> bool:
        return status_of(str(self.path(blob))) is not None

    def names(self) -> set[str]:
        return {prefix + rest for prefix in os.listdir(self._folder) if len(prefix) == 2 for rest in os.listdir(self._folder / prefix)}

    def path(self, blob: str) -> Path:
        return self._folder / blob[:2] / blob[2:]


def unpack(file: IO[bytes], blob: str) -> Iterator[bytes]:
    """Yields the content of an open blob. Raises DamagedError, possibly after the last piece."""
    decompressor = zlib.decompressobj()
    digest = hashlib.sha256()
    is_first = True
    with suppress(zlib.error):
        while not decompressor.eof and (data := decompressor.unconsumed_tail or file.read(PIECE_BYTES)):
            digest.update(piece := decompressor.decompress(data, PIECE_BYTES))
            yield piece.partition(b"\0")[2] if is_first else piece
            is_first = False
    if digest.hexdigest() != blob:
        raise DamagedError


def name_of_file(path: str) -> str:
    """Returns the blob name for a file's content, without storing it."""
    with open(path, "rb") as file:
        return hashlib.file_digest(file, lambda: hashlib.sha256(_header(os.fstat(file.fileno()).st_size))).hexdigest()


def _header(size: int) -> bytes:
    return b"blob %d\0" % size
