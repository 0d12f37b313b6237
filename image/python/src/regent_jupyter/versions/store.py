"""
Keeps the parts of the store consistent: records replaced files, expires versions, and repairs what a crash left. Everything here blocks.
Walks of the trash can take minutes, so they run without the lock.
"""

import errno
import logging
import os
import sys
import threading
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from regent_jupyter.container import settings
from regent_jupyter.container.share import reserved_bytes, suppress_unless_outage
from regent_jupyter.contents.access import attributes_of, recorded_access
from regent_jupyter.contents.staging import RETAIN_S, staged_bytes
from regent_jupyter.contents.stream import Content
from regent_jupyter.contents.trees import remove_if_present, status_of

from . import copies, incoming, legacy, outside, retention, trash
from .batch import Batch
from .files import unless_full
from .ids import Ids, time_of_id
from .index import Index, read_last_id
from .objects import Objects
from .pace import Saves
from .transit import Transit
from .version import Kind, Version, is_live_checkpoint, is_within, moved, now_ms

FOLDER = "/shared/.jupyter/versions"
INDEX = f"{FOLDER}/index.jsonl"
# History gives way to other files when less than this, or a twentieth of the share, is free.
RESERVE_BYTES = 256 << 20
# More than the metadata of any save takes.
SLACK_BYTES = 1 << 20

log = logging.getLogger("ServerApp")


class Store:
    def __init__(self, root: str) -> None:
        self.root = root
        self.copies = copies.Copies(f"{FOLDER}/copies")
        self.incoming = incoming.Incoming(f"{FOLDER}/incoming")
        self.saves = Saves()
        self.objects = Objects(FOLDER, self.saves.pause)
        self.trash = trash.Trash(f"{FOLDER}/trash", Transit(f"{FOLDER}/transit", root))
        self.ids = Ids(self._find_last_id)
        self._lock = threading.Lock()
        self._index: Index | None = None
        # Entries of `incoming` that are in the index, with their times. They stay for RETAIN_S, for readers on other agents.
        self._recorded: dict[int, tuple[str, int]] = {}
        # Recorded copies of a log that the share had no room to record in full. They must not return after they were removed.
        self._recorded_copies: set[int] = set()

    def create(self) -> None:
        self.copies.forget_log()
        for folder in (FOLDER, self.copies.folder, self.incoming.folder, self.trash.folder):
            os.makedirs(folder, mode=0o700, exist_ok=True)

    @contextmanager
    def open(self) -> Generator[Index]:
        """Locks the index, records every acknowledged save in it, and yields it."""
        self.saves.hurry()
        with self._lock:
            if self._index is None or not self._index.is_current():
                self.create()
                self.objects.create()
                self._index = Index(INDEX)
            with unless_full():
                self._finish_rename(self._index)
                self._record_saves(self._index)
            yield self._index

    def has_checkpoint(self, path: str) -> bool | None:
        """Whether the file has a checkpoint, or None until the index is loaded. Reads only memory, and takes no lock."""
        return self._index and any(each.path == path and is_live_checkpoint(each) for each in list(self._index.versions.values()))

    def read_version(self, version_id: int, path: str, kind: Kind, file: str) -> Version:
        """Stores a file's content. The caller holds the index, and adds the result to it."""
        with open(file, "rb") as source:
            status = os.fstat(source.fileno())
            access = recorded_access(status, attributes_of(source.fileno()))
            blob, stored = self.objects.write(content := Content(source, min(status.st_size, retention.MAX_FILE_BYTES)))
        version = Version(version_id, time_of_id(version_id), path, kind, status.st_mtime, content.size, access.mode)
        return version._replace(blob=blob, stored=stored, access=access.encode())

    def drop(self, index: Index, versions: Sequence[Version]) -> list[str]:
        """Removes versions and their unused blobs. Returns the trash locations for the caller to remove after unlocking the index."""
        ids = {version.id for version in versions}
        needed = {version.blob for version in index.versions.values() if version.id not in ids}
        # The content goes first, because the index cannot grow on a full share.
        self._release(ids)
        if any(version.is_last_save for version in versions):
            self.copies.forget_latest()
        for blob in {version.blob for version in versions if version.blob} - needed:
            self.objects.remove(blob)
        index.record(drop=sorted(ids))
        return [self.trash.location(version.id) for version in versions if not version.blob]

    def drop_incoming(self, top: str) -> bool:
        """
        Removes the pending links and copies at or below `top`, which remain if the share was too full to index them. Returns whether there
        were any. The caller holds the index.
        """
        self.copies.forget_latest()
        logs = [each for each in self.copies.close_logs() if any(is_within(copy.path, top) for copy, _ in copies.read(each))]
        for each in logs:
            Path(each).unlink(missing_ok=True)
        entries = [entry for _, entry in self.incoming.entries() if top == "" or is_within(incoming.path_of(entry), top)]
        for entry in entries:
            incoming.remove(entry)
        # These may have the name from before a rename.
        self._release(set(self._recorded))
        return bool(entries or logs)

    def expire(self) -> bool:
        """Removes the versions that have expired or exceed the size limits. Returns whether it freed any space."""
        with self.open() as index:
            count = len(index.versions)
            has_freed = self._release({each for each, (_, at_ms) in self._recorded.items() if abs(now_ms() - at_ms) >= RETAIN_S * 1000})
            locations = self._shrink(index, _limit_bytes())
            # An unfinished upload may yet fail, so it does not count against the reserve.
            if not locations and spare_bytes() < 0 and (spare := spare_bytes() + staged_bytes()) < 0:
                locations = self._shrink(index, retention.used_bytes(index.versions.values()) + spare, _newest_checkpoints(index))
            if index.needs_compaction():
                with unless_full():
                    index.compact()
            has_freed |= len(index.versions) < count
        _remove_all(locations)
        return has_freed

    def make_room(self, target: str, needed: int | None, is_last_attempt: bool) -> bool:
        """
        Removes versions to make room for a write of `needed` bytes, unless even removing all would not suffice. For a write of unknown
        size, it only restores the reserve of free space. Returns whether it freed any space.
        """
        if os.stat(os.path.dirname(os.path.realpath(target))).st_dev != os.stat(FOLDER).st_dev:
            return False
        if needed is None:
            return self.expire()
        if needed > self._obtainable_bytes():
            self.measure_trash()
            if needed <= _free_bytes():
                return True
            if needed > self._obtainable_bytes():
                return False
        # Then space is not what the write lacks. One in place needs its size twice.
        if is_last_attempt and _free_bytes() > 2 * needed + SLACK_BYTES:
            return False
        with self.open() as index:
            count, used = len(index.versions), retention.used_bytes(index.versions.values())
            has_freed = self.drop_incoming("") if is_last_attempt else self._release(set(self._recorded))
            budget = used + min(0, spare_bytes()) - needed
            locations = self._shrink(index, 0) if is_last_attempt else self._shrink(index, budget, _newest_checkpoints(index))
            has_freed |= len(index.versions) < count
        _remove_all(locations)
        return has_freed

    def measure(self, deletion: Version, room: int = sys.maxsize) -> None:
        """Applies the size limits to a deleted file or folder, and makes it fit into `room` bytes."""
        try:
            trimmed = self.trash.trim(deletion, min(_limit_bytes(), 2 * room))
        except FileNotFoundError:
            # It was restored or purged meanwhile.
            return
        except OSError as error:
            if error.errno != errno.ENAMETOOLONG:
                raise
            # Such a path would make every backup fail.
            trimmed = None
        if trimmed is None:
            with self.open() as index:
                locations = self.drop(index, [deletion])
            _remove_all(locations)
        elif trimmed != deletion:
            with self.open() as index:
                if current := index.versions.get(deletion.id):
                    index.record([trimmed._replace(path=current.path)])

    def measure_trash(self) -> None:
        """
        Applies the size limits to every deletion, and removes those that are not in the index. The trash can grow: a process keeps its
        working folder and its open files when they are deleted.
        """
        with self.open() as index:
            deletions = {each: index.versions.get(each) for each in self.trash.ids()}
        for deletion_id, deletion in deletions.items():
            try:
                if deletion:
                    self.measure(deletion)
                else:
                    remove_if_present(self.trash.location(deletion_id))
            except OSError as error:
                log.warning("Cannot limit the size of %s: %s", self.trash.location(deletion_id), error)

    def repair(self) -> None:
        """Removes blobs without a version, and versions without content."""
        with self.open() as index:
            deleted = self.trash.ids()
            for version in [each for each in index.versions.values() if not each.blob and each.id not in deleted]:
                undelete(index, version.id, version.path, version.path)
        blobs = self.objects.names()
        with self.open() as index:
            versions = list(index.versions.values())
            for blob in blobs - {version.blob for version in versions}:
                self.objects.remove(blob)
            self.drop(index, [each for each in versions if each.blob and each.blob not in blobs and not self.objects.has(each.blob)])

    def age_last_saves(self) -> None:
        """Turns each last save whose file has changed or is gone into an ordinary version, which can expire."""
        with self.open() as index:
            versions = list(index.versions.values())
        lost = self._lost(versions)
        with self.open() as index:
            _age(index, lost)

    def _lost(self, versions: Iterable[Version]) -> list[Version]:
        """Returns the last saves whose file no longer has their content."""
        saves = (each for each in versions if each.is_last_save and not each.deletion)
        return [each for each in saves if not outside.has_content(os.path.join(self.root, each.path), each, trusts_time=True)]

    def _find_last_id(self) -> int:
        """
        Returns the highest id in the store, without locking the index. An entry leaves `copies` or `incoming` only after the index has it,
        so this order misses none.
        """
        copied = [copies.last_id(each) for each in self.copies.close_logs()]
        linked = [each for each, _ in self.incoming.entries()] if status_of(self.incoming.folder) else []
        return max([*copied, *linked, read_last_id(INDEX)])

    def _obtainable_bytes(self) -> int:
        """Returns the space that would be free without the history."""
        with self.open() as index:
            waiting = map(os.lstat, [*self.copies.close_logs(), *(entry for _, entry in self.incoming.entries())])
            used = retention.used_bytes(index.versions.values()) + sum(status.st_size for status in waiting if status.st_nlink == 1)
            return _free_bytes() + used

    def _shrink(self, index: Index, budget: int, exempt: Sequence[int] = ()) -> list[str]:
        def surplus() -> list[Version]:
            kept = retention.select(index.versions.values(), now_ms(), max(0, min(budget, _limit_bytes()))).union(exempt)
            return [version for version in index.versions.values() if version.id not in kept]

        # A last save that has become the only copy must not give way like one whose file still has it.
        if lost := self._lost(dropped := surplus()):
            _age(index, lost)
            dropped = surplus()
        return self.drop(index, dropped)

    def _release(self, ids: set[int]) -> bool:
        released = ids & self._recorded.keys()
        for each in released:
            incoming.remove(self._recorded[each][0])
            del self._recorded[each]
        return bool(released)

    def _record_saves(self, index: Index) -> None:
        # A save adds its link before its copy, so in this order no copy is recorded ahead of an earlier link.
        logs = self.copies.close_logs()
        entries = {each: entry for each, entry in self.incoming.entries() if each not in self._recorded}
        if not (entries or logs):
            return
        found: list[Version] = []
        done: dict[int, tuple[str, int]] = {}
        done_logs: list[str] = []
        # A batch that fills the share is recorded up to there, so that its blobs can be freed.
        with unless_full():
            for version_id, entry in entries.items():
                with _unless_unreadable(entry):
                    with suppress_unless_outage(FileNotFoundError, PermissionError):
                        if version_id not in index.versions:
                            self.saves.pause()
                            found.append(self.read_version(version_id, incoming.path_of(entry), incoming.kind_of(entry), entry))
                    done[version_id] = (entry, time_of_id(version_id))
            for each in logs:
                with _unless_unreadable(each):
                    found.extend(self._read_copies(each))
                    done_logs.append(each)
        batch = Batch(index.versions.values())
        for version in sorted(each for each in found if each.id not in index.versions):
            if version.kind == "save" or not (batch.has_checkpoint(version.path) or legacy.versions(self.root, version.path)):
                batch.add(version)
        index.change(list(batch.put.values()), batch.dropped)
        self._recorded.update(done)
        for each in done_logs:
            Path(each).unlink(missing_ok=True)
        self._recorded_copies = set() if done_logs == logs else self._recorded_copies.union(each.id for each in found)

    def _read_copies(self, log_file: str) -> Iterator[Version]:
        for copy, content in copies.read(log_file):
            if copy.id in self._recorded_copies:
                continue
            self.saves.pause()
            blob, stored = self.objects.write(content)
            version = Version(copy.id, time_of_id(copy.id), copy.path, "save", copy.modified_s, content.size, copy.mode)
            version = version._replace(blob=blob, stored=stored, author=copy.author, access=copy.access)
            yield version._replace(is_last_save=True)
            if copy.checkpoint_id:
                yield version._replace(id=copy.checkpoint_id, kind="checkpoint")

    def _finish_rename(self, index: Index) -> None:
        if index.renaming is None:
            return
        old, new = index.renaming
        has_moved = status_of(os.path.join(self.root, new)) and not status_of(os.path.join(self.root, old))
        index.record(renamed(index, old, new) if has_moved else [])


@contextmanager
def _unless_unreadable(location: str) -> Generator[None]:
    """
    Logs and suppresses an error that affects only one file. A network file system can fail a single file, and JupyterLab opens no document
    while the store fails.
    """
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.EIO, errno.ESTALE, errno.EBUSY):
            raise
        log.warning("Cannot store %r yet: %s", location, error)


def renamed(index: Index, old: str, new: str) -> list[Version]:
    """Returns the versions at or below `old` with their new paths. Omits those of a deleted file or folder that had the same name."""

    def follows(version: Version) -> bool:
        deleted = index.versions.get(version.deletion, version)
        return not version.deletion or not is_within(old, deleted.path)

    return [moved(version, old, new) for version in index.versions.values() if is_within(version.path, old) and follows(version)]


def undelete(index: Index, deletion_id: int, path: str, target: str) -> None:
    """Records that `path` has left the trash, and that its versions now belong to `target`."""
    versions = [version for version in index.versions.values() if version.deletion == deletion_id and is_within(version.path, path)]
    restored = [moved(version, path, target)._replace(deletion=0) for version in versions if version.blob]
    index.record(restored, [version.id for version in versions if not version.blob])


def is_kept(size: int) -> bool:
    return (limit := settings.versions_bytes()) > 0 and size <= retention.max_file_bytes(limit)


def spare_bytes() -> int:
    """Returns the share's free space minus the reserve, which may be negative."""
    space = os.statvfs(FOLDER)
    return space.f_bavail * space.f_frsize - (reserved_bytes() or min(RESERVE_BYTES, space.f_blocks * space.f_frsize // 20))


def _free_bytes() -> int:
    space = os.statvfs(FOLDER)
    return space.f_bavail * space.f_frsize - reserved_bytes()


def _limit_bytes() -> int:
    """
    Returns the history's size limit. There is none until the daemon has installed the setting, because the default would shrink
    a history that has a larger limit.
    """
    return settings.versions_bytes() if (settings.FOLDER / "versions-size").exists() else sys.maxsize


def _age(index: Index, last_saves: list[Version]) -> None:
    index.record([each._replace(is_last_save=False, at_ms=now_ms()) for each in last_saves if index.versions.get(each.id) == each])


def _newest_checkpoints(index: Index) -> list[int]:
    return list({each.path: each.id for each in sorted(filter(is_live_checkpoint, index.versions.values()))}.values())


def _remove_all(locations: Sequence[str]) -> None:
    for location in locations:
        try:
            remove_if_present(location)
        except OSError as error:
            # It has files of another user, or a process still writes there. `measure_trash` tries again.
            if error.errno not in (errno.EACCES, errno.EPERM, errno.ENOTEMPTY):
                raise
            log.warning("Cannot free %s: %s", location, error)
