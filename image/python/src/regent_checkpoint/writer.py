"""Writes drafts to the share. Each commit is a valid snapshot, which names the variables that are still missing."""

from collections.abc import Callable
from contextlib import suppress

from regent_jupyter.container.share import is_outage

from .drafts import COPY_BYTES, Batch, Draft, DroppedError
from .records import UNSAVED, Entry, Head, Snapshot, describe, merge
from .store import Store
from .task import Abandoned


class Writer:
    def __init__(
        self,
        store: Store,
        head: Head,
        is_urgent: bool,
        tick: Callable[[], None],
        on_commit: Callable[[Snapshot], None],
        before_large: Callable[[], None],
    ) -> None:
        """`tick` precedes each write, and `before_large` the large variables of a batch. Both may raise Abandoned."""
        store.forget_files()
        self.snapshot = self._previous = store.read_snapshot()
        self._store, self._head, self._tick, self._on_commit, self._before_large = store, head, tick, on_commit, before_large
        self._is_urgent = is_urgent
        self._entries: dict[str, Entry] = {}
        self._drafts: dict[str, Draft] = {}
        self._failures: dict[str, str] = {}

    def write(self, batch: Batch) -> None:
        """Commits the small variables first. Raises OSError if the snapshot cannot be committed."""
        self._drafts |= batch.drafts
        for name in batch.small:
            self._write_draft(name, batch.drafts[name])
        for index, name in enumerate(batch.rest):
            if batch.drafts[name].size > COPY_BYTES if index else batch.small:
                self._commit(batch.failures)
            if not index:
                self._before_large()
            self._write_draft(name, batch.drafts[name])
        self._commit(batch.failures)

    def _write_draft(self, name: str, draft: Draft) -> None:
        try:
            self._store.require_space(sum(region.size for region in draft.regions))
            pickle, arrays = draft.pickle.replay(self._write_chunk), draft.arrays.replay(self._write_chunk)
            if any(file.has_changed() for file in draft.files):
                raise DroppedError
            self._store.require_chunks(pickle + arrays)
            self._entries[name] = Entry(pickle, arrays, draft.size, draft.needs, draft.uses, draft.is_volatile)
        except DroppedError:
            pass
        except BaseException as error:
            # After an outage, a snapshot without this variable would replace one that has it.
            if isinstance(error, Abandoned) or (isinstance(error, OSError) and is_outage(error)):
                raise
            self._failures[name] = describe(error)
            self._store.delete_unused(self._previous, Snapshot(entries=self._entries))
        finally:
            draft.drop()

    def _write_chunk(self, data: memoryview) -> str:
        self._tick()
        return self._store.write_chunk(data)

    def _commit(self, failures: dict[str, str]) -> None:
        fresh = Snapshot(self._head, omitted=dict.fromkeys(self._head.objects, UNSAVED) | failures | self._failures)
        # These are in the order of pickling, so an entry follows those that it needs.
        for name, draft in self._drafts.items():
            if missing := draft.needs - fresh.entries.keys():
                fresh.omitted[name] = fresh.omitted[min(missing)]
            elif name in self._entries:
                fresh.entries[name] = self._entries[name]
                del fresh.omitted[name]
        fresh.unwritten = {name: draft.needs | draft.uses for name, draft in self._drafts.items() if name in fresh.omitted}
        snapshot = merge(self._previous, fresh, prefers_fresh=self._is_urgent)
        if snapshot == self.snapshot:
            return
        self._tick()
        try:
            self._store.write_snapshot(snapshot)
        except OSError as error:
            # During an outage, the rename may have taken effect.
            if self.snapshot.entries and not is_outage(error):
                with suppress(OSError):
                    self._store.delete_unused(self.snapshot)
            raise
        self.snapshot = snapshot
        self._on_commit(snapshot)
