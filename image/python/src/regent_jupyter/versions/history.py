"""What users do with versions. Every method blocks, and raises OSError if the share fails."""

import errno
import filecmp
import os
import stat
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from regent_jupyter.container.author import author
from regent_jupyter.container.settings import versions_bytes
from regent_jupyter.container.share import is_outage
from regent_jupyter.contents.atomic import KeepPrevious, staged_path, sync_path

from . import incoming, legacy, outside, retention, trash, upkeep
from .batch import Batch, is_repeated
from .copies import Copy
from .files import status_of, stored_bytes, unless_full
from .index import Index
from .interim import InterimFiles
from .objects import DamagedError, name_of_file
from .store import SLACK_BYTES, Store, log, renamed, spare_bytes, undelete
from .tree_copy import Tree
from .version import Version, is_within, now_ms


def is_kept(size: int) -> bool:
    return (limit := versions_bytes()) > 0 and size <= retention.max_file_bytes(limit)


class History:
    def __init__(self, root: str) -> None:
        self.store = Store(root)
        self.interim = InterimFiles()
        self._root = root
        self._changed = threading.Event()

    def start_upkeep(self) -> None:
        """Only the serving Jupyter calls this, for the contents manager that is in place after its extensions have loaded."""
        upkeep.start(self.store, self._changed)

    def keep_previous(self, path: str) -> KeepPrevious:
        """The hook for one save. It takes no lock, and never fails the save."""
        entry = ""

        def keep(file: str, status: os.stat_result, is_in_place: bool) -> bool:
            nonlocal entry
            if not is_kept(status.st_size) or self.interim.includes(path, status):
                return False
            try:
                # A second copy would cost more than the save. The first one becomes a version when the next save is recorded.
                if status.st_dev in self.store.incoming.foreign_devices and self.store.copies.is_latest(path, file, status):
                    return True
                if not is_in_place:
                    entry = self._in_store(lambda: self.store.incoming.add(self.store.ids.new(), path, file))
                elif entry:
                    incoming.copy_to(entry, file)
            except OSError as error:
                log.warning("Cannot keep the previous version of %r: %s", path, error)
            self._changed.set()
            return entry != ""

        return keep

    def keep_saved(self, path: str, content: bytes | None, modified_s: float, mode: int, is_notebook: bool) -> None:
        """
        Copies what was just saved, which is read from the file if `content` is None. The copy also becomes the checkpoint of a notebook
        that turns out to have none. This does not wait for the index, and never fails the save.
        """

        def add(content: bytes) -> None:
            if len(content) < SLACK_BYTES or len(content) < spare_bytes():
                copy = Copy(self.store.ids.new(), path, modified_s, mode, self.store.ids.new() if is_notebook else 0, author.get())
                self.store.copies.add(copy, content)

        try:
            saved = Path(self._root, path).read_bytes() if content is None else content
            self._in_store(lambda: add(saved))
        except OSError as error:
            log.warning("Cannot keep a copy of the saved %r: %s", path, error)
        self._changed.set()

    def keep_now(self, path: str) -> bool:
        """Makes a file's content a version. False unless the history has it afterwards, and has room to keep it."""
        file = os.path.join(self._root, path)
        try:
            if not is_kept(os.stat(file).st_size):
                return False
            with self.store.open() as index:
                if not is_kept(size := os.stat(file).st_size) or spare_bytes() < size:
                    return False
                batch = Batch(index.versions.values())
                batch.add(self.store.read_version(self.store.ids.new(), path, "save", file))
                index.change(list(batch.put.values()), batch.dropped)
        except OSError as error:
            if is_outage(error):
                raise
            log.warning("Cannot keep the current version of %r: %s", path, error)
            return False
        return True

    def versions(self, path: str, trusts_time: bool = True) -> list[Version]:
        """Oldest first. Includes the copies of `path` in deleted folders. See `outside.has_content` for `trusts_time`."""
        found = legacy.versions(self._root, path)
        files = {0: os.path.join(self._root, path)}
        with self.store.open() as index:
            for version in index.versions.values():
                if version.blob and version.path == path:
                    found.append(version)
                elif not version.blob and is_within(path, version.path) and (copy := self.store.trash.find(version, path)):
                    inner = _deletion(version.id, version.at_ms, path, copy[1])._replace(author=version.author)
                    found.append(version if version.path == path else inner)
                    files[version.id] = copy[0]

        def is_redundant(save: Version) -> bool:
            file = files.get(save.deletion)
            return is_repeated(save, found) or (file is not None and outside.has_content(file, save, trusts_time))

        return sorted(each for each in found if not (each.is_last_save and is_redundant(each)))

    def listing(self, path: str) -> list[Version]:
        """As `versions`, but a file or folder that another program has removed ends with a deletion."""
        versions = self.versions(path, trusts_time=False)
        if status_of(os.path.join(self._root, path)):
            return versions
        deleted = {each.id: each for each in self.deleted_outside(path) if each.path == path}
        return sorted([*(each for each in versions if each.id not in deleted), *deleted.values()])

    def deletions(self, folder: str) -> list[Version]:
        """The files and folders that were deleted below `folder`, oldest first."""
        with self.store.open() as index:
            deletions = [each for each in index.versions.values() if not each.blob]
        return sorted(each for each in deletions + self.deleted_outside(folder) if each.path != folder and is_within(each.path, folder))

    def deleted_outside(self, top: str) -> list[Version]:
        with self.store.open() as index:
            versions = list(index.versions.values())
        return outside.deletions(self._root, top, versions)

    def same_as_file(self, path: str, versions: list[Version]) -> set[int]:
        """The ids of those of a file's versions that have its current content."""
        file = os.path.join(self._root, path)
        same: set[int] = set()
        with suppress(FileNotFoundError, NotADirectoryError, PermissionError, DamagedError):
            status = os.stat(file)
            alike = [each for each in versions if stat.S_ISREG(status.st_mode) and each.type == "file" and each.size == status.st_size]
            blob = name_of_file(file) if any(each.blob for each in alike) else ""
            same.update(each.id for each in alike if each.blob and each.blob == blob)
            same.update(each.id for each in alike if not each.blob and filecmp.cmp(file, self._file_of(each), shallow=False))
        return same

    def is_known(self, path: str) -> bool:
        """Whether the path exists, or it or anything below it has versions."""
        if status_of(os.path.join(self._root, path)) or self.versions(path):
            return True
        with self.store.open() as index:
            return any(is_within(version.path, path) for version in index.versions.values())

    def read(self, version: Version) -> bytes:
        return self.store.objects.read(version.blob) if version.blob else Path(self._file_of(version)).read_bytes()

    def checkpoint(self, path: str) -> Version:
        supersedes = next((copy.modified_s for copy in legacy.versions(self._root, path)), None)
        with self.store.open() as index:
            version = self.store.read_version(self.store.ids.new(), path, "checkpoint", os.path.join(self._root, path))
            index.change([version._replace(supersedes=supersedes, author=author.get())])
        self._changed.set()
        return version

    def rename(self, old: str, new: str, move: Callable[[], None]) -> None:
        """Calls `move`, even if the store is unusable."""
        with ExitStack() as stack:
            index, versions = None, []
            try:
                index = stack.enter_context(self.store.open())
                if versions := renamed(index, old, new):
                    index.change(renaming=(old, new))
            except OSError as error:
                if is_outage(error):
                    raise
                log.warning("The versions of %r may keep that name: %s", old, error)
            move()
            if index:
                # The next use of the store finishes the rename.
                with suppress(OSError):
                    index.record(versions)

    def delete(self, path: str) -> bool:
        """Moves a file or folder to the trash. False if it was copied there or cannot be kept, so that the caller must remove it."""
        source = os.path.join(self._root, path)
        status = os.lstat(source)
        try:
            return self._move_to_trash(path, source, status)
        except OSError as error:
            if is_outage(error):
                raise
            if error.errno != errno.EXDEV:
                log.warning("Cannot keep the deleted %r: %s", path, error)
                return False
        self._copy_to_trash(path, source, status)
        return False

    def _move_to_trash(self, path: str, source: str, status: os.stat_result, omitted: int = 0) -> bool:
        with self.store.open() as index:
            deletion = _deletion(self.store.ids.new(), now_ms(), path, status)._replace(omitted=omitted, author=author.get())
            versions = [each for each in index.versions.values() if not each.deletion and is_within(each.path, path)]
            versions = [each._replace(deletion=deletion.id) for each in versions]
            # On a full share, users delete in order to free space.
            if not is_kept(deletion.size) or spare_bytes() < 0:
                index.record(versions)
                return False
            os.makedirs(self.store.trash.folder, mode=0o700, exist_ok=True)
            index.change([*versions, deletion])
            try:
                os.rename(source, self.store.trash.location(deletion.id))
            except OSError as error:
                # After an outage, the rename may still have taken effect.
                if not is_outage(error):
                    undelete(index, deletion.id, path, path)
                raise
        self._measure(deletion)
        return True

    def _copy_to_trash(self, path: str, source: str, status: os.stat_result) -> None:
        """For another file system. The copy can take minutes, so it is made without the lock. If it fails, nothing may be deleted."""
        tree, limit = Tree(source), versions_bytes()
        tree.limit(retention.max_file_bytes(limit), min(retention.max_folder_bytes(limit), spare_bytes() - SLACK_BYTES))
        if tree.is_empty():
            return
        with staged_path(self.store.trash.location(0)) as staged:
            tree.copy_to(staged)
            if not self._move_to_trash(path, staged, status, tree.omitted):
                trash.remove(staged)

    def move_back(self, version: Version, target: str) -> bool:
        """Restores a deletion by renaming it. False for a file that must be copied instead."""
        try:
            return self._rename_back(version, target)
        except OSError as error:
            if error.errno != errno.EXDEV:
                raise
        source = self._file_of(version)
        with staged_path(os.path.join(self._root, target)) as staged:
            Tree(source).copy_to(staged)
            if not self._rename_back(version, target, staged):
                trash.remove(staged)
                return False
        return True

    def _rename_back(self, version: Version, target: str, copy: str | None = None) -> bool:
        """`copy` is renamed instead of the original in the trash, which is then removed."""
        destination = os.path.join(self._root, target)
        with self.store.open() as index:
            source = self._locate(index, version)
            deletion, exists = index.versions[version.id], status_of(destination)
            if version.type == "file" and (exists or not target == version.path == deletion.path):
                return False
            if exists:
                raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), target)
            os.rename(copy or source, destination)
            if copy:
                sync_path(os.path.dirname(destination))
            undelete(index, version.id, version.path, target)
        if copy:
            trash.remove(source)
        if deletion.path != version.path:
            self._measure(deletion)
        return True

    def reattach(self, version: Version) -> None:
        """Returns a deleted file's versions to the file that was restored from one of them."""
        with self.store.open() as index:
            versions = [each for each in index.versions.values() if (each.path, each.deletion) == (version.path, version.deletion)]
            index.record([each._replace(deletion=0) for each in versions if each.blob])

    def purge(self, top: str, only: int | None = None) -> None:
        """Removes the versions of `top` and of everything below it, or `only` one. A deletion takes its file's versions along."""
        with self.store.open() as index:
            chosen = [each for each in index.versions.values() if only in (None, each.id, each.deletion or each.id)]
            # A last save is not listed beside a version with the same content, so it must go with that version.
            contents = {(each.path, each.deletion, each.blob) for each in chosen}
            alike = (each for each in index.versions.values() if (each.path, each.deletion, each.blob) in contents)
            chosen = sorted({*chosen, *(each for each in alike if each.is_last_save)})
            locations = self.store.drop(index, [each for each in chosen if is_within(each.path, top)])
            parents = [each for each in chosen if not each.blob and each.path != top and is_within(top, each.path)]
            copies = (self.store.trash.find(parent, path) for parent in parents for path in (top, legacy.location(top)))
            locations += [copy[0] for copy in copies if copy]
            if only is None:
                self.store.drop_incoming(top)
                # Earlier lines have the names and hashes.
                with unless_full():
                    index.compact()
        for location in locations:
            trash.remove(location)
        for parent in parents:
            self._measure(parent)
        if only in (None, legacy.ID):
            legacy.purge(os.path.join(self._root, top))

    def purge_live(self, top: str) -> None:
        """Removes the versions of a file or folder that another program has removed. Those of earlier deletions stay."""
        with self.store.open() as index:
            self.store.drop(index, [each for each in index.versions.values() if not each.deletion and is_within(each.path, top)])

    def _in_store[T](self, add: Callable[[], T]) -> T:
        """Creates the store only if `add` finds it missing."""
        try:
            return add()
        except FileNotFoundError:
            self.store.create()
            return add()

    def _file_of(self, version: Version) -> str:
        """For a version without a blob."""
        if version.id == legacy.ID:
            return legacy.location(os.path.join(self._root, version.path))
        with self.store.open() as index:
            return self._locate(index, version)

    def _locate(self, index: Index, version: Version) -> str:
        if (deletion := index.versions.get(version.id)) and (found := self.store.trash.find(deletion, version.path)):
            return found[0]
        raise DamagedError

    def _measure(self, deletion: Version) -> None:
        try:
            if deletion.type == "directory":
                self.store.measure(deletion)
        except OSError as error:
            log.warning("Cannot measure the deleted %r: %s", deletion.path, error)
        self._changed.set()


def _deletion(deletion_id: int, at_ms: int, path: str, status: os.stat_result) -> Version:
    kind = trash.type_of(status)
    size, stored = (0, 0) if kind == "directory" else (status.st_size, stored_bytes(status.st_size))
    mode = stat.S_IMODE(status.st_mode)
    return Version(deletion_id, at_ms, path, "deleted", status.st_mtime, size, mode, kind, stored=stored, deletion=deletion_id)
