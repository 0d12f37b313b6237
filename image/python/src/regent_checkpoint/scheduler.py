"""Decides when a save is started and cancelled, and how long a cell waits for it."""

import math
import threading
import time
from collections.abc import Callable
from contextlib import suppress

from . import memory, task
from .attempt import Attempt, Job
from .capture import Rules
from .drafts import LARGE_BYTES
from .mappings import MappedFile
from .progress import MoveReport
from .records import EVERYTHING, EXCLUDED, STALLED, UNSAVED, Head, Snapshot, describe, outdated
from .store import Store
from .trials import Trials

# A cell returns after this long at most, and the save continues.
WAIT_S = 1
# The processor time that pickling one variable may add to a cell. A share of the cells' own time is a budget for slower ones.
QUICK_S, BUDGET_SHARE = 0.1, 0.05
# A variable that takes longer or is large, and seems unchanged, is pickled again only when the kernel is idle.
CHEAP_S = 0.005
STALL_S = 30
# After this long without a complete snapshot, cells no longer supersede the running one.
OVERDUE_S = 60
MAX_COSTLY_SAVES = 2


def _excluded_by(head: Head) -> dict[str, str]:
    return dict.fromkeys(head.excluded.intersection(head.objects), EXCLUDED)


class Scheduler:
    def __init__(self, store: Store, read_variables: Callable[[], dict[str, object]], on_change: Callable[[], None]) -> None:
        self.is_large = False
        # Reasons by variable. The key EVERYTHING means that the last attempt failed as a whole.
        self.problems: dict[str, str] = {}
        # Variables that checkpoints skip until they are rebound, with reasons.
        self.excluded: dict[str, str] = {}
        self._store, self._read_variables, self._on_change = store, read_variables, on_change
        self._trials = Trials(store)
        self._attempts: list[Attempt] = []
        self.snapshot = Snapshot()
        self._sequence = self._saved_sequence = 0
        self._behind_since: float | None = None
        self._budget_s = 0.0
        self._cell_started_at = time.monotonic()
        # The processor time that each variable last took to pickle, unless it is cheap.
        self._costs: dict[str, float] = {}
        # The variables of the latest save, and those of them that have no current entry.
        self._names: set[str] = set()
        self._changed: set[str] = set()
        self._mapped: set[tuple[str, MappedFile]] = set()

    @property
    def is_behind(self) -> bool:
        return self._saved_sequence < self._sequence

    @property
    def needs_save(self) -> bool:
        """Whether a save is due even though nothing has changed."""
        latest = self._attempts[-1] if self._attempts else None
        if latest and not latest.finished.is_set():
            return latest.is_cancelled
        has_gaps = EVERYTHING in self.problems or UNSAVED in self.problems.values()
        return not latest or self.is_behind or has_gaps or not self._store.is_intact()

    @property
    def unsaved_bytes(self) -> int:
        """The size of the variables that the latest save has pickled, but not stored."""
        drafts = dict(self._attempts[-1].drafts) if self._attempts else {}
        return sum(draft.size for name, draft in drafts.items() if name not in self.snapshot.entries)

    def take_changed_by_files(self) -> set[str]:
        """The variables whose read-only mappings have changed since a save read them."""
        known = self._mapped.union(*(attempt.capture.mapped for attempt in self._attempts))
        self._mapped = {(name, file) for name, file in known if name in self._names and not file.has_changed()}
        return {name for name, _ in known - self._mapped}

    def yield_to_inert_cell(self, is_running: bool) -> None:
        self._cell_started_at = time.monotonic()
        for attempt in self._attempts:
            attempt.yield_to_inert_cell(is_running)

    def cell_started(self, names: set[str], may_release: bool) -> None:
        """Returns when a cell that uses these names can run. With `may_release`, no save may still refer to the variables."""
        self._cell_started_at = time.monotonic()
        if not self._attempts:
            return
        latest = self._attempts[-1]
        try:
            self._wait_for_pickling(latest, self._budget_s)
            conflicts = bool(latest.unpickled_within(names))
            keeps_pickling = not (conflicts or may_release) and bool(latest.unpickled_within(self._changed) & self._changed)
            for attempt in self._attempts:
                attempt.release_kernel(keeps_pickling)
        except BaseException:
            self.cancel()
            raise
        # A library may not tolerate a change to an object that it is still serializing.
        while conflicts and any(time.monotonic() - each.progressed_at < STALL_S for each in list(task.running)):
            time.sleep(task.WAIT_S / 4)

    def checkpoint(self, head: Head, rebound: set[str], waits: bool) -> None:
        """Starts a save. With `waits`, it returns when the small variables are written; otherwise all wait for an idle kernel."""
        now = time.monotonic()
        self._budget_s = min(STALL_S, self._budget_s + BUDGET_SHARE * (now - self._cell_started_at))
        is_overdue = now - (self._behind_since or now) > OVERDUE_S
        alive = [attempt for attempt in self._attempts if self.is_behind and not (attempt.is_cancelled or attempt.finished.is_set())]
        kept = [attempt for attempt in alive if attempt.is_costly or (is_overdue and attempt is alive[0])]
        variables = self._advance(head, rebound, kept[:MAX_COSTLY_SAVES])
        snapshot, quick_s = self.snapshot, max(QUICK_S, self._budget_s)
        self._changed = self._names - (snapshot.entries.keys() - outdated(snapshot, head))
        costly = {name for name, entry in snapshot.entries.items() if entry.size > LARGE_BYTES}.union(self._costs)
        slow = (costly - self._changed) | {name for name, cost_s in self._costs.items() if cost_s > quick_s}
        rules = Rules(self.excluded | _excluded_by(head), slow if waits else self._names, STALL_S, quick_s=quick_s)
        attempt = self._start(head, variables, rules, is_urgent=False, may_defer=not is_overdue)
        if attempt is None or not waits:
            return
        self._wait_for_pickling(attempt, WAIT_S)
        self.is_large = attempt.is_large
        if not kept and attempt.small & self._changed:
            attempt.settled.wait(now + WAIT_S - time.monotonic())

    def warnings(self) -> dict[str, str]:
        """The problems, with those that the running save has already found."""
        found = self._attempts[-1].capture.errors if self._attempts and self.is_behind else {}
        return self.problems | found

    def save(self, head: Head, rebound: set[str], report: MoveReport | None = None) -> None:
        """Waits for a complete save. Before a move, the supervisor decides when to give up, and then interrupts this."""
        rules = Rules(_excluded_by(head), set(), math.inf if report else STALL_S, is_final=report is not None, runs_unknown_code=True)
        attempt = self._start(head, self._advance(head, rebound, []), rules, is_urgent=True, may_defer=False, report=report)
        if attempt is None:
            return
        progressed_at = 0.0
        try:
            while not attempt.finished.wait(memory.POLL_S):
                attempt.capture.retry_here()
                if report and attempt.progressed_at > progressed_at:
                    progressed_at = attempt.progressed_at
                    report.touch()
        finally:
            attempt.cancel()

    def cancel(self) -> list[threading.Event]:
        """Returns events that are set once nothing is written any longer."""
        for attempt in self._attempts:
            attempt.cancel()
        self.snapshot, self._saved_sequence = Snapshot(), 0
        return [attempt.finished for attempt in self._attempts]

    def _wait_for_pickling(self, attempt: Attempt, most_s: float) -> None:
        started_at = time.monotonic()
        deadline = started_at + most_s
        try:
            while time.monotonic() < deadline and not attempt.pickled.wait(memory.POLL_S):
                attempt.capture.retry_here()
        finally:
            attempt.capture.end_retries()
            self._budget_s = max(0, self._budget_s - (time.monotonic() - started_at))

    def _advance(self, head: Head, rebound: set[str], kept: list[Attempt]) -> dict[str, object]:
        """Supersedes the running saves, and returns the variables of the next."""
        self._sequence = head.sequence
        self._behind_since = self._behind_since or time.monotonic()
        self._on_change()
        for attempt in self._attempts:
            if attempt in kept:
                attempt.seal()
            else:
                attempt.cancel()
        for attempt in self._attempts[-1:]:
            for name, cost_s in dict(attempt.capture.costs).items():
                self._costs[name] = cost_s if name in attempt.drafts else max(cost_s, self._costs.get(name, 0))
            self.excluded |= {name: reason for name, reason in attempt.capture.failures.items() if reason == STALLED}
        self._attempts = [attempt for attempt in self._attempts if not attempt.finished.is_set()]
        current = self._read_variables()
        variables = {name: current[name] for name in head.objects if name in current}
        self._names = set(variables)
        self._costs = {name: cost_s for name, cost_s in self._costs.items() if cost_s > CHEAP_S and name in self._names - rebound}
        self.excluded = {name: reason for name, reason in self.excluded.items() if name in variables and name not in rebound}
        self._trials.forget(rebound)
        return variables

    def _start(
        self, head: Head, variables: dict[str, object], rules: Rules, is_urgent: bool, may_defer: bool, report: MoveReport | None = None
    ) -> Attempt | None:
        def on_commit(snapshot: Snapshot) -> None:
            self.snapshot = snapshot
            if report:
                report.write(snapshot.omitted)

        job = Job(head, rules, is_urgent, may_defer, [attempt.finished for attempt in self._attempts], on_commit, self._on_result)
        try:
            attempt = Attempt(self._store, job, variables)
            self._attempts.append(attempt)
            attempt.start()
        except Exception as error:
            self.problems = {EVERYTHING: describe(error)}
            return None
        return attempt

    def _on_result(self, attempt: Attempt, result: Snapshot | str) -> None:
        if isinstance(result, str):
            self.problems = {EVERYTHING: result}
            self._on_change()
            return
        is_first = not self._saved_sequence
        self.problems = result.omitted | self._trials.failures(result)
        self._saved_sequence, self._behind_since = result.head.sequence, None
        self._on_change()
        attempt.settled.set()
        self._store.sync_head()
        with suppress(OSError):
            self._store.delete_unused(result)
            if is_first:
                self._store.delete_expired()
        if attempt.job.rules.runs_unknown_code:
            self._trials.run(result, attempt.drafts, lambda: attempt.is_cancelled)
            self.problems = result.omitted | self._trials.failures(result)
            self._on_change()
