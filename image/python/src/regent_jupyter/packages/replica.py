"""The local copy of the environment. Any step may be killed: the marker UNFINISHED then makes the next `sync` verify every group."""

import fcntl
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple
from zipfile import BadZipFile

from . import archive, disk, layout, skeleton, tree
from .errors import warn
from .manifest import Archive, decode
from .store import ARCHIVES, Store

VENV = Path(layout.VENV)
# Extracted groups, replaced ones, and the temporary files of installers.
WORK = Path(layout.LOCAL, "work")
_LOCK = Path(layout.LOCAL, "lock")
_STATE = Path(layout.LOCAL, "state.json")
_UNFINISHED = Path(layout.UNFINISHED)
_NO_FILES = tree.signature([])
_READ_ATTEMPTS = 3
_READ_RETRY_S = 0.1


class Held(NamedTuple):
    """A group's archive, and the signature that its local files had when they matched it."""

    archive: str
    signature: str


class _Superseded(Exception):
    """An archive was deleted because the manifest has changed."""


class Replica:
    def __init__(self) -> None:
        self._held = {group: Held(*held) for group, held in json.loads(layout.read(str(_STATE)) or "{}").items()}
        # A deleted copy must be extracted again, and not be saved as an uninstall.
        if self._held and not (VENV / skeleton.HOOK).exists():
            _UNFINISHED.touch()
        skeleton.create()
        Path(layout.APPLIED).touch()

    def sync(self) -> None:
        """Extracts the groups that changed on the share. Local changes to other groups are kept, unless a change was interrupted."""
        while not layout.is_current(text := layout.read_manifest()):
            try:
                self._apply(text)
            except _Superseded:
                pass
            finally:
                disk.remove(WORK)

    def _apply(self, text: bytes) -> None:
        wanted = decode(text).archives
        disk.remove(WORK)
        kept = {group: held for group, held in self._held.items() if group in wanted and wanted[group].name == held.archive}
        missing = wanted.keys() - kept.keys()
        extracted: dict[str, Path] = {}
        if _UNFINISHED.exists():
            damaged = set(self.changes())
            _move_out(damaged)
            disk.remove(WORK)
            # These only take back their own space, so the reserve does not apply.
            extracted = {group: _extract(text, wanted[group], lambda _: None) for group in damaged & kept.keys()}
        if (size := sum(wanted[group].size for group in missing)) > disk.SMALL_BYTES:
            disk.require(size)
        meter = disk.Meter()
        extracted |= {group: _extract(text, wanted[group], meter) for group in missing}
        added = {group: Held(wanted[group].name, tree.signature(tree.scan(folder).get(group, []))) for group, folder in extracted.items()}

        _UNFINISHED.touch()
        _move_out(extracted.keys() | (self._held.keys() - wanted.keys()))
        for folder in extracted.values():
            for entry in tree.entries(folder):
                (VENV / entry).parent.mkdir(parents=True, exist_ok=True)
                (folder / entry).replace(VENV / entry)
        self._record(text, kept | added)
        _UNFINISHED.unlink()

    def changes(self) -> dict[str, list[tree.File]]:
        """The groups whose files differ from their archives. One that was removed has no files."""
        groups = {group: [] for group in self._held} | tree.scan(VENV)
        signatures = {group: held.signature for group, held in self._held.items()}
        return {group: files for group, files in groups.items() if tree.signature(files) != signatures.get(group, _NO_FILES)}

    def save(self, store: Store) -> None:
        """Commits the local changes. Call `sync` first, under the same lock of the store."""
        if changes := self.changes():
            text = store.commit(store.manifest, VENV, changes)
            signatures = {group: held.signature for group, held in self._held.items()}
            signatures |= {group: tree.signature(files) for group, files in changes.items()}
            self._record(text, {group: Held(stored.name, signatures[group]) for group, stored in decode(text).archives.items()})

    @contextmanager
    def changing(self) -> Iterator[None]:
        """Unless the block completes, the next `sync` discards whatever it has not saved."""
        with open(f"{_UNFINISHED}.new", "wb") as marker:
            fcntl.flock(marker, fcntl.LOCK_EX)
            Path(marker.name).replace(_UNFINISHED)
            WORK.mkdir(exist_ok=True)
            try:
                yield
            finally:
                disk.remove(WORK)
                skeleton.create()
            _UNFINISHED.unlink()

    def _record(self, text: bytes, held: dict[str, Held]) -> None:
        skeleton.create()
        for path, content in ((_STATE, json.dumps(held).encode()), (layout.APPLIED, text)):
            staged = Path(f"{path}.new")
            staged.write_bytes(content)
            staged.replace(path)
        self._held = held


def _extract(text: bytes, stored: Archive, progress: archive.Progress) -> Path:
    """Returns a new folder with the files. It is empty if the archive is lost, because only an installer can replace that."""
    folder = WORK / stored.name
    for _ in range(_READ_ATTEMPTS):
        folder.mkdir(parents=True)
        try:
            archive.unpack(ARCHIVES / stored.name, folder, VENV, progress)
            return folder
        except (OSError, BadZipFile, EOFError) as error:
            if layout.read_manifest() != text:
                raise _Superseded from error
            # zipfile reports some failed reads as damage.
            cause = error if isinstance(error, OSError) else error.__context__
            if isinstance(cause, OSError) and not isinstance(cause, FileNotFoundError):
                raise cause from None
        disk.remove(folder)
        time.sleep(_READ_RETRY_S)
    warn(f"{ARCHIVES / stored.name} is missing or damaged. Install that package again with `pip install --force-reinstall`")
    folder.mkdir()
    return folder


def _move_out(groups: set[str]) -> None:
    """Renames instead of overwriting, because processes may have mapped the files."""
    WORK.mkdir(exist_ok=True)
    entries = [entry for entry in tree.entries(VENV) if tree.group_of(entry) in groups]
    for k, entry in enumerate(entries):
        (VENV / entry).rename(WORK / str(k))
    # The bytecode of top-level modules is validated only to the second.
    disk.remove(VENV / layout.SITE_PACKAGES / "__pycache__")


@contextmanager
def locked() -> Iterator[Replica]:
    """Take the store's lock first, if at all."""
    with open(_LOCK, "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield Replica()


def size() -> int:
    """The bytes that the disk guard does not hold against this container."""
    if _UNFINISHED.exists() or WORK.exists():
        return disk.used_bytes(layout.LOCAL)
    return decode(layout.read(layout.APPLIED)).size
