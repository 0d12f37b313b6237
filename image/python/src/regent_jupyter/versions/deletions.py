"""Moves files and folders into the trash and back. Every method but `settle` blocks."""

import errno
import os
import stat
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import partial

from regent_jupyter.container.author import author
from regent_jupyter.container.settings import versions_bytes
from regent_jupyter.container.share import is_outage, reserved_bytes
from regent_jupyter.contents import trees
from regent_jupyter.contents.access import Access, attributes_of, recorded_access
from regent_jupyter.contents.staging import staged_path
from regent_jupyter.contents.tree_copy import TreeCopy

from . import retention, trash
from .files import is_unusable, stored_bytes
from .index import Index
from .objects import DamagedError
from .store import SLACK_BYTES, Store, is_kept, log, spare_bytes, undelete
from .version import Version, is_within, now_ms

# A request waits this long for the copy of a deletion, or for the walk that precedes the delete dialog.
WAIT_S = 1


class Deletions:
    def __init__(self, store: Store, changed: threading.Event) -> None:
        self._store = store
        self._trash = store.trash
        self._changed = changed
        self._copier = ThreadPoolExecutor(1)
        self._settling: Future[None] | None = None

    def can_keep(self, paths: list[str]) -> bool:
        """Whether the trash is known to have room for all of these files and folders."""
        if reserved_bytes():
            return False
        with self._store.open():
            room = min(retention.max_folder_bytes(versions_bytes()), spare_bytes() - SLACK_BYTES)
        deadline = time.monotonic() + WAIT_S
        for _, status in (entry for path in paths for entry in trees.walk(os.path.join(self._store.root, path))):
            if (room := room - trash.space_of(status)) < 0 or time.monotonic() > deadline:
                return False
            if stat.S_ISREG(status.st_mode) and not is_kept(status.st_size):
                return False
        return (disk := os.statvfs(self._store.root)).f_bavail * disk.f_frsize > SLACK_BYTES

    def delete(self, path: str) -> bool:
        """Moves a file or folder to the trash. Returns False if it cannot be kept, so that the caller must remove it."""
        status = os.lstat(source := os.path.join(self._store.root, path))
        try:
            return self._move_to_trash(path, source, status, is_foreign=False)
        except OSError as error:
            if error.errno != errno.EXDEV:
                raise
        trees.require_removable(source, is_copied=True)
        try:
            return self._move_to_trash(path, source, status, is_foreign=True)
        finally:
            self.settle(WAIT_S)

    def _move_to_trash(self, path: str, source: str, status: os.stat_result, is_foreign: bool) -> bool:
        try:
            with self._store.open() as index:
                deletion = deletion_of(self._store.ids.new(), now_ms(), path, status)._replace(author=author.get())
                versions = [each for each in index.versions.values() if not each.deletion and is_within(each.path, path)]
                versions = [each._replace(deletion=deletion.id) for each in versions]
                # On a full share, users delete in order to free space, or inodes.
                if not is_kept(deletion.size) or spare_bytes() < 0 or reserved_bytes():
                    trees.require_removable(source)
                    index.record(versions)
                    return False
                os.makedirs(self._trash.folder, mode=0o700, exist_ok=True)
                target = self._trash.transit.prepare(deletion.id, path) if is_foreign else self._trash.on_share(deletion.id)
                index.change([*versions, deletion])
                try:
                    os.rename(source, target)
                except OSError as error:
                    # After an outage, the rename may still have taken effect.
                    if not is_outage(error):
                        undelete(index, deletion.id, path, path)
                    raise
        except OSError as error:
            if not is_unusable(error):
                raise
            log.warning("Cannot keep the deleted %r: %s", path, error)
            return False
        self.measure(deletion)
        return True

    def settle(self, wait_s: float = 0) -> Future[None]:
        """
        Starts to copy the deletions in transit to the share, and retries failed copies. Waits up to `wait_s` for the result, unless an
        earlier call is still running.
        """
        is_idle = self._settling is None or self._settling.done()
        self._settling = settling = self._copier.submit(self._settle_all)
        wait([settling], wait_s if is_idle else 0)
        return settling

    def _settle_all(self) -> None:
        transit = self._trash.transit
        for each in sorted(trash.ids_in(transit.folder)):
            try:
                if (deletion := self._find(each)) and each not in transit.copies and transit.location(each):
                    # An earlier server may have left an incomplete copy.
                    trees.remove_if_present(self._trash.on_share(each))
                    self._store.measure(deletion, room=spare_bytes() - SLACK_BYTES)
                is_done = self._find(each) and transit.advance(each, self._trash.on_share(each), self._store.open())
                if is_gone := not self._find(each):
                    trees.remove_if_present(self._trash.on_share(each))
                if is_done or is_gone:
                    transit.end(each)
                else:
                    self._changed.set()
            except OSError as error:
                log.warning("Cannot copy the deletion %d to the history yet: %s", each, error)

    def _find(self, deletion_id: int) -> Version | None:
        with self._store.open() as index:
            return index.versions.get(deletion_id)

    def move_back(self, version: Version, target: str) -> bool:
        """
        Moves a deletion from the trash to `target`. Returns False if the caller must copy a file instead, because it was deleted with its
        folder, or because `target` exists or is not its original path.
        """
        destination = os.path.join(self._store.root, target)
        is_undo = (deletion := self._find(version.id)) is not None and target == version.path == deletion.path
        if version.type == "file" and (not is_undo or trees.status_of(destination)):
            return False
        with trees.creating_parents(destination, partial(self.folder_access, version)):
            trees.require_writable(os.path.dirname(destination))
            try:
                self._rename_back(version, target)
            except OSError as error:
                if error.errno != errno.EXDEV:
                    raise
                # In this thread, no deletion moves while it is read.
                self._copier.submit(self._copy_back, version, target).result()
        if rest := self._find(version.id):
            self.measure(rest)
        self.settle(WAIT_S)
        return True

    def _copy_back(self, version: Version, target: str) -> None:
        self._settle_all()
        if version.id in trash.ids_in(self._trash.transit.folder):
            raise OSError(errno.EBUSY, "it is still being copied to the history")
        with self._store.open() as index:
            source = self.locate(index, version)
        with staged_path(os.path.join(self._store.root, target)) as staged:
            TreeCopy(staged).update(source)
            self._rename_back(version, target, staged)
        trees.remove_if_present(source)

    def _rename_back(self, version: Version, target: str, copy: str | None = None) -> None:
        with self._store.open() as index:
            source = self.locate(index, version)
            trees.rename_new(copy or source, destination := os.path.join(self._store.root, target))
            trees.sync_path(os.path.dirname(destination))
            undelete(index, version.id, version.path, target)

    def locate(self, index: Index, version: Version) -> str:
        if (deletion := index.versions.get(version.id)) and (found := self._trash.find(deletion, version.path)):
            return found[0]
        raise DamagedError

    def folder_access(self, version: Version, folder: str) -> Access | None:
        """Returns the permissions for a parent folder that a restore must create, or None for the default. `folder` is absolute."""
        if not (is_within(version.path, path := os.path.relpath(folder, self._store.root)) or version.is_deleted_outside):
            return None
        if (deletion := self._find(version.deletion)) and is_within(path, deletion.path) and (found := self._trash.find(deletion, path)):
            return recorded_access(found[1], attributes_of(found[0]))
        # It may have been private.
        return Access(0o700)

    def measure(self, deletion: Version) -> None:
        try:
            if deletion.type == "directory":
                self._store.measure(deletion)
        except OSError as error:
            log.warning("Cannot measure the deleted %r: %s", deletion.path, error)
        self._changed.set()


def deletion_of(deletion_id: int, at_ms: int, path: str, status: os.stat_result) -> Version:
    kind = trash.type_of(status)
    size, stored = (0, 0) if kind == "directory" else (status.st_size, stored_bytes(status.st_size))
    mode = stat.S_IMODE(status.st_mode)
    return Version(deletion_id, at_ms, path, "deleted", status.st_mtime, size, mode, kind, stored=stored, deletion=deletion_id)
