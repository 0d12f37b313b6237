"""
Content as loose blobs of a bare git repository, which `git cat-file` reads. They are written directly, because each run of git makes dozens
of lookups on the share. There are no commits or packs, so removing a version frees its space immediately.
"""

import hashlib
import os
import zlib
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from regent_jupyter.contents.atomic import replacement_file

from .files import status_of, stored_bytes

STEP_BYTES = 1 << 20
# No ref reaches the blobs, so `git gc` would remove them if they were not precious.
CONFIG = "[core]\nrepositoryformatversion = 1\nbare = true\n[extensions]\nobjectformat = sha256\npreciousObjects = true\n"


class DamagedError(Exception):
    """A version's content is missing or does not match its hash."""


class Objects:
    def __init__(self, repository: str, pause: Callable[[], None]) -> None:
        """`pause` is called between the steps of a write."""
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

    def write(self, content: bytes) -> tuple[str, int]:
        """Returns the blob's name and its size on the share."""
        digest = hashlib.sha256(header := _header(len(content)))
        digest.update(content)
        path = self._path(blob := digest.hexdigest())
        if status := status_of(str(path)):
            return blob, stored_bytes(status.st_size)
        path.parent.mkdir(parents=True, exist_ok=True)
        compressor = zlib.compressobj(zlib.Z_BEST_SPEED)
        with replacement_file(str(path)) as file:
            file.write(compressor.compress(header))
            for start in range(0, len(content), STEP_BYTES):
                self._pause()
                file.write(compressor.compress(memoryview(content)[start : start + STEP_BYTES]))
            file.write(compressor.flush())
            return blob, stored_bytes(file.tell())

    def read(self, blob: str) -> bytes:
        with suppress(FileNotFoundError, zlib.error):
            data = zlib.decompress(self._path(blob).read_bytes())
            if hashlib.sha256(data).hexdigest() == blob:
                return data.partition(b"\0")[2]
        raise DamagedError

    def remove(self, blob: str) -> None:
        self._path(blob).unlink(missing_ok=True)

    def has(self, blob: str) -> bool:
        return status_of(str(self._path(blob))) is not None

    def names(self) -> set[str]:
        return {prefix + rest for prefix in os.listdir(self._folder) if len(prefix) == 2 for rest in os.listdir(self._folder / prefix)}

    def _path(self, blob: str) -> Path:
        return self._folder / blob[:2] / blob[2:]


def name_of_file(path: str) -> str:
    """The name that a file's content has, or would have, as a blob."""
    with open(path, "rb") as file:
        return hashlib.file_digest(file, lambda: hashlib.sha256(_header(os.fstat(file.fileno()).st_size))).hexdigest()


def _header(size: int) -> bytes:
    return b"blob %d\0" % size
