"""What users do with versions. Every method blocks, and raises OSError if the share fails."""

import os
import stat
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, nullcontext, suppress
from functools import cache
from typing import IO

from regent_jupyter.container.author import author
from regent_jupyter.container.share import is_outage, suppress_unless_outage
from regent_jupyter.contents.access import Access, access_of, attributes_of, decode, recorded_access
from regent_jupyter.contents.aside import set_aside
from regent_jupyter.contents.atomic import Previous
from regent_jupyter.contents.paths import mode_of
from regent_jupyter.contents.stream import Content, pieces_of
from regent_jupyter.contents.trees import remove_if_present, status_of

from . import legacy, outside, trash, upkeep
from .batch import Batch, is_repeated
from .copies import Copy
from .deletions import Deletions, deletion_of
from .files import is_unusable, unless_full
from .interim import InterimFiles
from .objects import DamagedError, name_of_file, unpack
from .store import SLACK_BYTES, Store, is_kept, log, renamed, spare_bytes
from .version import Version, is_within


class History:
    def __init__(self, root: str) -> None:
        self.store = Store(root)
        self.interim = InterimFiles()
        self._root = root
        self._changed = threading.Event()
        self.deleted = Deletions(self.store, self._changed)

    def start_upkeep(self) -> None:
        """
        Starts the thread that maintains the store. Only the serving Jupyter calls this, for the contents manager that is in place after its
        extensions have loaded.
        """
        upkeep.start(self.store, self._changed, self.deleted.settle)

    def keep_previous(self, path: str, previous: Previous) -> bool:
        """Keeps the content that a save replaces, without locking the index. Returns whether it was kept as a hard link."""
        file, status, _, is_in_place, _ = previous
        if not is_kept(status.st_size) or (self.interim.includes(path, status) and not is_in_place):
            return False
        self._changed.set()
        try:
            # A second copy would cost more than the save. The first one is not synced, so it cannot protect a write in place.
            if not is_in_place and self.store.incoming.must_copy(previous) and self.store.copies.is_latest(path, file, status):
                return False
            return self._in_store(lambda: self.store.incoming.add(self.store.ids.new(), path, previous))
        except OSError as error:
            log.warning("Cannot keep the previous version of %r: %s", path, error)
            if not is_unusable(error) and status_of(file) and not self.store.copies.is_latest(path, file, status):
                set_aside(self._root, path, previous, "-before-save")
        return False

    def keep_saved(
        self, path: str, saved: tuple[bytes, float] | None = None, access: Access | None = None, is_notebook: bool = False
    ) -> None:
        """
        Copies what was just saved. Without `saved`, its content and time are read from the file. The copy also becomes the checkpoint of
        a notebook that turns out to have none. This does not wait for the index, and never fails the save.
        """

        def add(content: Content, modified_s: float) -> None:
            if is_kept(content.size) and (content.size < SLACK_BYTES or content.size < spare_bytes()):
                known = access or access_of(os.path.join(self._root, path))
                copy = Copy(self.store.ids.new(), path, modified_s, known.mode, self.store.ids.new() if is_notebook else 0)
                self.store.copies.add(copy._replace(author=author.get(), access=known.encode()), content)

        def add_file() -> None:
            with open(os.path.join(self._root, path), "rb") as file:
                status = os.fstat(file.fileno())
                add(Content(file, status.st_size), status.st_mtime)

        try:
            self._in_store(lambda: add(Content(saved[0]), saved[1]) if saved else add_file())
        except OSError as error:
            log.warning("Cannot keep a copy of the saved %r: %s", path, error)
        self._changed.set()

    def keep_now(self, path: str) -> bool:
        """Stores a file's current content as a version. Returns False if it is too large, or the store is full or unusable."""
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
        """
        Returns the versions of `path`, oldest first, including its copies in deleted folders. See `outside.has_content` for `trusts_time`.
        """
        found = legacy.versions(self._root, path)
        files = {0: os.path.join(self._root, path)}
        with self.store.open() as index:
            for version in index.versions.values():
                if version.blob and version.path == path:
                    found.append(version)
                elif not version.blob and is_within(path, version.path) and (copy := self.store.trash.find(version, path)):
                    inner = deletion_of(version.id, version.at_ms, path, copy[1])._replace(author=version.author)
                    found.append(version if version.path == path else inner)
                    files[version.id] = copy[0]

        def is_redundant(save: Version) -> bool:
            file = files.get(save.deletion)
            return is_repeated(save, found) or (file is not None and outside.has_content(file, save, trusts_time))

        return sorted(each for each in found if not (each.is_last_save and is_redundant(each)))

    def listing(self, path: str) -> list[Version]:
        """Returns the versions of `path`, ending with a deletion if another program has removed the file or folder."""
        versions = self.versions(path, trusts_time=False)
        if status_of(os.path.join(self._root, path)):
            return versions
        deleted = {each.id: each for each in self.deleted_outside(path) if each.path == path}
        return sorted([*(each for each in versions if each.id not in deleted), *deleted.values()])

    def deletions(self, folder: str) -> list[Version]:
        """Returns the files and folders that were deleted below `folder`, oldest first."""
        with self.store.open() as index:
            deletions = [each for each in index.versions.values() if not each.blob]
        return sorted(each for each in deletions + self.deleted_outside(folder) if each.path != folder and is_within(each.path, folder))

    def deleted_outside(self, top: str) -> list[Version]:
        with self.store.open() as index:
            versions = list(index.versions.values())
        return outside.deletions(self._root, top, versions)

    def same_as_file(self, path: str, versions: list[Version]) -> set[int]:
        """Returns the ids of the versions that have the file's current content."""
        file = os.path.join(self._root, path)
        same: set[int] = set()
        with suppress_unless_outage(FileNotFoundError, NotADirectoryError, PermissionError, DamagedError):
            status = os.stat(file)
            alike = [each for each in versions if stat.S_ISREG(status.st_mode) and each.type == "file" and each.size == status.st_size]
            blob = name_of_file(file) if alike else ""
            for each in alike:
                with nullcontext() if each.blob else self.open(each) as kept:
                    if (name_of_file(kept.name) if kept else each.blob) == blob:
                        same.add(each.id)
        return same

    def is_known(self, path: str) -> bool:
        """Whether the path exists, or it or anything below it has versions."""
        if status_of(os.path.join(self._root, path)) or self.versions(path):
            return True
        with self.store.open() as index:
            return any(is_within(version.path, path) for version in index.versions.values())

    def other_names(self, top: str) -> list[str]:
        """Returns the paths outside `top` under which symbolic links let a file at or below it have versions."""
        root = os.path.realpath(self._root)
        real_folder = cache(lambda folder: os.path.realpath(os.path.join(root, folder)))

        def resolved(path: str, is_live: bool = True) -> str:
            """A link to a folder stands only for itself, and so does the name of a deleted file."""
            file = os.path.join(real_folder(os.path.dirname(path)), os.path.basename(path))
            return os.path.realpath(file) if is_live and os.path.islink(file) and not os.path.isdir(file) else file

        with self.store.open() as index:
            names = {(each.path, not each.deletion) for each in index.versions.values() if not is_within(each.path, top)}
        real_top = resolved(top)
        return sorted({path for path, is_live in names if is_within(resolved(path, is_live), real_top)})

    def open(self, version: Version) -> IO[bytes]:
        """Opens a version's stored file, to be read with `pieces`. The file stays readable if the version is removed."""
        if version.id == legacy.ID:
            return open(legacy.location(os.path.join(self._root, version.path)), "rb")
        with suppress(FileNotFoundError), self.store.open() as index:
            return open(self.store.objects.path(version.blob) if version.blob else self.deleted.locate(index, version), "rb")
        raise DamagedError

    def latest_access(self, version: Version) -> Access | None:
        """Returns the last known access of a version's file. A deleted one is unrelated to the file that has its name now."""
        if not version.deletion and mode_of(file := os.path.join(self._root, version.path)):
            return access_of(file)
        with self.store.open() as index:
            deletion = index.versions.get(version.deletion)
            if deletion and (found := self.store.trash.find(deletion, version.path)) and stat.S_ISREG(found[1].st_mode):
                return recorded_access(found[1], attributes_of(found[0]))
            own = (each for each in index.versions.values() if each.blob and (each.path, each.deletion) == (version.path, version.deletion))
            newest = max(own, default=None)
        return _access_of_blob(newest) if newest else None

    def read(self, version: Version) -> bytes:
        with self.open(version) as file:
            return b"".join(pieces(version, file))

    def checkpoint(self, path: str) -> Version:
        supersedes = next((copy.modified_s for copy in legacy.versions(self._root, path)), None)
        with self.store.open() as index:
            version = self.store.read_version(self.store.ids.new(), path, "checkpoint", os.path.join(self._root, path))
            index.change([version._replace(supersedes=supersedes, author=author.get())])
        self._changed.set()
        return version

    def rename(self, old: str, new: str, move: Callable[[], None]) -> None:
        """Renames a file or folder by calling `move`, and renames its versions. Calls `move` even if the store is unusable."""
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

    def reattach(self, version: Version) -> None:
        """Assigns a deleted file's versions to the file that was restored from one of them."""
        with self.store.open() as index:
            versions = [each for each in index.versions.values() if (each.path, each.deletion) == (version.path, version.deletion)]
            index.record([each._replace(deletion=0) for each in versions if each.blob])

    def purge(self, top: str, only: int | None = None) -> None:
        """Removes the versions at and below `top`, or `only` one. Purging a deletion also removes the deleted file's versions."""
        if only in (None, *trash.ids_in(self.store.trash.transit.folder)):
            self.deleted.settle().result()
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
            remove_if_present(location)
        for parent in parents:
            self.deleted.measure(parent)
        if only in (None, legacy.ID):
            legacy.purge(os.path.join(self._root, top))

    def purge_live(self, top: str) -> None:
        """Removes the versions of a file or folder that another program has removed. Those of earlier deletions stay."""
        with self.store.open() as index:
            self.store.drop(index, [each for each in index.versions.values() if not each.deletion and is_within(each.path, top)])

    def _in_store[T](self, add: Callable[[], T]) -> T:
        """Calls `add` and returns its result. If the store is missing, creates it and retries."""
        try:
            return add()
        except FileNotFoundError:
            self.store.create()
            return add()


def pieces(version: Version, file: IO[bytes]) -> Iterator[bytes]:
    """Reads a version's content from the start of the file that `History.open` returned."""
    file.seek(0)
    return unpack(file, version.blob) if version.blob else pieces_of(file)


def former_access(version: Version, file: IO[bytes]) -> Access:
    if version.blob:
        return _access_of_blob(version)
    return recorded_access(os.fstat(file.fileno()), attributes_of(file.fileno()))


def _access_of_blob(version: Version) -> Access:
    return decode(version.access) if version.access else Access(version.mode)
