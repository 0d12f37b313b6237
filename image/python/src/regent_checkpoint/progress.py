"""Local files that show how far a save has come, even if it kills or hangs the kernel. A full disk does not stop the save."""

import json
import os
from contextlib import suppress
from pathlib import Path

from .store import Store


class CrashMarker:
    """Exists while variables are pickled. A kernel that finds it at its start replaces one that a save has killed."""

    def __init__(self, store: Store) -> None:
        self._path = store.local_path("saving")

    def set(self, names: list[str]) -> None:
        with suppress(OSError):
            # ext4 flushes a file that is truncated and rewritten, so this appends.
            with self._path.open("ab", buffering=0) as file:
                file.write(f"\n{json.dumps(names)}".encode())

    def clear(self) -> None:
        with suppress(OSError):
            self._path.unlink()

    def read(self) -> list[str] | None:
        """Returns the variables whose own code was running, or None if no save was in progress."""
        try:
            return json.loads(self._path.read_text().rpartition("\n")[2])
        except ValueError:
            return []
        except OSError:
            return None


class MoveReport:
    """For the kernel supervisor: a JSON object with the reason for each variable that is not saved. Its mtime shows progress."""

    def __init__(self, path: str) -> None:
        self._path = Path(path)

    def write(self, unsaved: dict[str, str]) -> None:
        with suppress(OSError):
            temporary = self._path.with_suffix(".new")
            temporary.write_text(json.dumps(unsaved))
            temporary.replace(self._path)

    def write_space(self, needed_bytes: int, store: Store) -> None:
        with suppress(OSError):
            self._path.with_suffix(".space").write_text(json.dumps([needed_bytes, store.usable_bytes()]))

    def touch(self) -> None:
        with suppress(OSError):
            os.utime(self._path)
