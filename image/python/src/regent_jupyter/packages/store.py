"""
Changes the store on the share. One writer at a time holds a POSIX lock.

A partitioned writer loses the lock without noticing. So it stages its manifest, confirms the lock, and only then renames, while the next
writer deletes staged manifests before it reads the current one. A late rename therefore fails.
"""

import errno
import fcntl
import os
import re
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from . import archive, disk, layout, tree
from .errors import DoesNotFit, PackagesError, warn
from .manifest import Archive, Manifest, decode
from .pin import is_pinned, try_lock

# A backup reads names in sorted order, so it lists the archives after it has read the manifest.
ARCHIVES = Path(layout.STORE, "zip")
_STAGED = ".staged"
_LOCK_RETRY_S = 0.1
# The other two containers of a local cluster extract their copies onto the same disk.
_OTHER_COPIES = 2


class Store:
    def __init__(self, lock: int) -> None:
        self._lock = lock
        self._text = b""
        self._collect_garbage()

    @property
    def manifest(self) -> Manifest:
        return decode(self._text)

    def commit(self, manifest: Manifest, venv: Path, groups: dict[str, list[tree.File]]) -> bytes:
        """Writes `manifest` with these groups replaced, and returns its text. A group without files is removed."""
        archives = {group: stored for group, stored in manifest.archives.items() if group not in groups}
        added = {group: Archive(_archive_name(group), tree.disk_bytes(files)) for group, files in groups.items() if files}
        manifest = manifest._replace(archives=archives | added)
        growth = manifest.size - self.manifest.size
        needed = growth * (_OTHER_COPIES + (venv != Path(layout.VENV))) if growth > disk.SMALL_BYTES else 0
        try:
            # Checked twice: to fail early, and because the share may be on this disk too.
            _require(needed)
            meter = disk.Meter()
            for group, stored in added.items():
                archive.pack(venv, groups[group], ARCHIVES / stored.name, meter)
            _require(needed)
            self._replace_manifest(manifest.encode())
        except OSError as error:
            if error.errno in (errno.ENOSPC, errno.EDQUOT):
                raise DoesNotFit("the packages do not fit on the share. Delete some files there") from error
            raise
        finally:
            # The next writer repeats this.
            with suppress(OSError, PackagesError):
                self._collect_garbage(own=[stored.name for stored in added.values()])
        return manifest.encode()

    def _replace_manifest(self, text: bytes) -> None:
        staged = ARCHIVES / f"{os.urandom(8).hex()}{_STAGED}"
        with open(staged, "xb") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
            self._confirm_lock()
            if layout.read_manifest() != self._text:
                raise PackagesError("another container has changed the packages meanwhile. Repeat the command")
            staged.replace(layout.MANIFEST)
            # On the share, this is what makes the rename durable.
            os.fsync(file.fileno())
        self._text = text

    def _confirm_lock(self) -> None:
        try:
            fcntl.lockf(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            raise PackagesError(f"the lock on {layout.STORE} was lost ({error.strerror}). Repeat the command") from error

    def _collect_garbage(self, own: Iterable[str] = ()) -> None:
        """Lists before it confirms the lock, so that it never deletes what a later writer is adding."""
        names = set(os.listdir(ARCHIVES))
        self._confirm_lock()
        for name in names:
            if name.endswith(_STAGED):
                (ARCHIVES / name).unlink(missing_ok=True)
        self._text = layout.read_manifest()
        if is_pinned():
            # No backup needs the archives of a commit that failed.
            names &= set(own)
        for name in names - {stored.name for stored in self.manifest.archives.values()}:
            (ARCHIVES / name).unlink(missing_ok=True)


def _require(size: int) -> None:
    if size:
        disk.require(size)


def _archive_name(group: str) -> str:
    return f"{re.sub('[^a-z0-9_]', '', os.path.basename(group))[:40]}-{os.urandom(8).hex()}.zip".lstrip("-")


@contextmanager
def locked() -> Iterator[Store]:
    for folder in (layout.STORE, ARCHIVES):
        with suppress(FileExistsError):
            os.mkdir(folder)
    lock = os.open(f"{layout.STORE}/lock", os.O_RDWR | os.O_CREAT, 0o600)
    try:
        if not try_lock(lock):
            warn("waiting for another change to the packages")
            while not try_lock(lock):
                time.sleep(_LOCK_RETRY_S)
        yield Store(lock)
    finally:
        with suppress(OSError):
            os.close(lock)
