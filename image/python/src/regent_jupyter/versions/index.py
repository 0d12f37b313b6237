"""
The list of versions: a log on the share, and its result in memory. Each line is one atomic change:

    {"put": [VERSION, …], "drop": [ID, …], "renaming": [OLD, NEW] or null, "last": HIGHEST ID SO FAR}
"""

import json
import os
import re
from collections.abc import Sequence
from contextlib import suppress

from regent_jupyter.contents.atomic import replacement_file
from regent_jupyter.contents.trees import status_of

from .files import is_full, unless_full
from .version import Version

SPARE_RECORDS = 1000
TAIL_BYTES = 4096


class Index:
    def __init__(self, path: str) -> None:
        self._path = path
        self._records = 0
        self._last_id = 0
        self._is_unsaved = False
        self.versions: dict[int, Version] = {}
        # A rename that was announced, and whose outcome is not recorded yet.
        self.renaming: tuple[str, str] | None = None
        with open(path, "a+b") as file:
            file.seek(0)
            for line in file:
                # A killed writer or a backup can cut a line short.
                with suppress(ValueError, TypeError, KeyError):
                    change = json.loads(line)
                    put = [Version(**{name: fields[name] for name in Version._fields if name in fields}) for fields in change["put"]]
                    self._apply(put, change["drop"], change["renaming"])
            self._size = file.tell()

    def is_current(self) -> bool:
        """Whether the log has the expected size. It differs after an interrupted write, or if the user has removed the store."""
        status = status_of(self._path)
        return status is not None and status.st_size == self._size

    def change(self, put: Sequence[Version] = (), drop: Sequence[int] = (), renaming: tuple[str, str] | None = None) -> None:
        if not (put or drop or renaming or self.renaming):
            return
        try:
            with open(self._path, "ab") as file:
                file.write(_line(put, drop, renaming, self._last_id_with(put)))
                file.flush()
                os.fsync(file.fileno())
                self._size = file.tell()
        except OSError as error:
            if is_full(error):
                self._size, self._is_unsaved = os.stat(self._path).st_size, True
            raise
        self._apply(put, drop, renaming)

    def record(self, put: Sequence[Version] = (), drop: Sequence[int] = ()) -> None:
        """Records a change that has already happened. On a full share it stays in memory until the next compaction."""
        with unless_full():
            return self.change(put, drop)
        self._apply(put, drop, None)

    def needs_compaction(self) -> bool:
        return self._is_unsaved or self._records > 2 * len(self.versions) + SPARE_RECORDS

    def compact(self) -> None:
        lines = b"".join(_line([version], [], None, self._last_id) for version in self.versions.values())
        with replacement_file(self._path) as file:
            file.write(lines)
        self._size, self._records, self._is_unsaved = len(lines), len(self.versions), False

    def _last_id_with(self, put: Sequence[Version]) -> int:
        return max([self._last_id, *(version.id for version in put)])

    def _apply(self, put: Sequence[Version], drop: Sequence[int], renaming: tuple[str, str] | None) -> None:
        self._last_id = self._last_id_with(put)
        self.versions.update((version.id, version) for version in put)
        for dropped in drop:
            self.versions.pop(dropped, None)
        self.renaming = renaming
        self._records += max(1, len(put))


def read_last_id(path: str) -> int:
    """Returns the highest id in the log, or 0. Reads only the end of the log, unless a long line is cut short there."""
    with suppress(FileNotFoundError), open(path, "rb") as file:
        for start in (max(0, file.seek(0, os.SEEK_END) - TAIL_BYTES), 0):
            file.seek(start)
            if found := re.findall(rb',"last":([0-9]+)}', file.read()):
                return int(found[-1])
    return 0


def _line(put: Sequence[Version], drop: Sequence[int], renaming: tuple[str, str] | None, last_id: int) -> bytes:
    """Encodes a change as a log line. The separator comes first, so that an interrupted append cannot damage the next line."""
    change = {"put": [version._asdict() for version in put], "drop": drop, "renaming": renaming, "last": last_id}
    return b"\n" + json.dumps(change, separators=(",", ":")).encode()
