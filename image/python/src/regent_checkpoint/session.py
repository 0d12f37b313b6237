"""Connects checkpoints to IPython's events, and reports to the user."""

import atexit
import os
import socket
import sys
import threading
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from IPython.core.error import UsageError

import regent

from . import namespace, secrets, settings, upstream
from .changes import Cell, Changes, read_cell
from .events import Events
from .included import report_restore, with_current_request
from .origins import attributes_of, is_users_module
from .progress import CrashMarker, MoveReport
from .records import ANY_CELL, CLOSED_FILE, CRASHED, EVERYTHING, EXCLUDED, UNSAVED, Head, describe
from .restore import Restore
from .scheduler import Scheduler
from .status import Status, StatusWriter, failed
from .store import FORMAT, Store
from .threads import using_process_reserve

# Reasons that are no problem: the user has asked for it, or the variable is what remains of a `with open(…)`.
EXPECTED = (EXCLUDED, CLOSED_FILE)


class Session:
    def __init__(self, shell: Any, store: Store, initial_environment: dict[str, str]) -> None:
        upstream.require("shell")
        self._shell = shell
        self._store = store
        self._initial_environment = initial_environment
        self._status = StatusWriter(store.kernel_id, self._current_status)
        self._scheduler = Scheduler(store, self._variables, self._status.update)
        self._head = Head()
        self._restore: Restore | None = None
        # Whether the notebook has opted in or out. A kernel that was saved for a move goes on saving, but its successor does not.
        self._is_enabled = self._is_declined = self._is_saving = False
        # A request completes a restore, and the user's first cell reports it.
        self._is_restoring = self._is_report_due = self._has_announced_large = False
        self._restored: set[str] = set()
        self._imported_again: list[str] = []
        self._refusal = ""
        self._is_unread = False
        self._head_failure: dict[str, str] = {}
        self._ids: dict[str, int] = {}
        self._attributes: set[str] = set()
        self._unsaved: set[str] = set()
        self._excluded: frozenset[str] = frozenset()
        self._warned: dict[str, str] = {}
        self._changes = Changes(shell)
        # The code since the last head, and whether the last of it has called save().
        self._cells: list[Cell] = []
        self._has_saved = False
        # A widget's callback can run in another thread.
        self._lock = threading.RLock()
        for source in filter(None, shell.history_manager.input_hist_raw):
            self._note(read_cell(shell, source))
        self._events = Events(shell, self)
        shell.register_magic_function(self._recover, magic_name="recover")
        atexit.register(CrashMarker(store).clear)

    def start(self) -> None:
        try:
            self._start()
        except Exception as error:
            self._refusal = f"cannot read the checkpoint ({describe(error)}); no variable is restored or saved until the kernel restarts"
            self._restore, self._is_restoring, self._is_report_due, self._is_unread = None, False, True, True
        self._status.update()

    def _start(self) -> None:
        """Restores the checkpoint. A kernel that restarts in the same container starts empty, unless the server reports a crash."""
        marker = CrashMarker(self._store)
        crashed = marker.read()
        header = self._store.read_header()
        if header.get("format", FORMAT) > FORMAT:
            self._refusal = f"a newer release wrote {self._store.head_path}; this kernel's variables are neither restored nor saved"
            self._is_report_due = True
            return
        if header.get("container") == socket.gethostname() and os.environ.get("REGENT_RESTORE") != "1":
            regent.discard(self._store.kernel_id)
        elif header or self._store.head_path.exists():
            self._load(is_format_1=header.get("format") == 1)
        if self._restore and crashed:
            self._scheduler.excluded = dict.fromkeys(crashed, CRASHED)
            self._restore.lost |= {name: CRASHED for name in crashed if name not in self._restored}
        marker.clear()
        if self._restore:
            report_restore(self._restore.head, (name for name, reason in self._restore.lost.items() if reason != CLOSED_FILE))
        self._is_saving = self._is_enabled or (regent.is_on_by_default() and not self._is_declined)
        if self._is_saving:
            _mark_as_loaded(self._shell.extension_manager)
        else:
            self._status.remove()

    def enable(self) -> None:
        self._is_enabled = self._is_saving = not self._refusal
        self._is_declined = False
        if self._refusal:
            print(f"regent: {self._refusal}", file=sys.stderr)

    def disable(self) -> None:
        self._is_enabled = self._is_saving = False
        self._is_declined = regent.is_on_by_default()
        for finished in self._scheduler.cancel():
            finished.wait()
        if not self._refusal:
            self._status.remove()
            self._discard()

    def exclude(self, names: Iterable[str]) -> None:
        self._excluded = self._excluded.union(names)

    def _discard(self) -> None:
        """Keeps what %recover can still load, and the record of an opt-out."""
        self._store.invalidate()
        if not (self._restore and self._restore.withheld):
            regent.discard(self._store.kernel_id)
        if self._is_declined:
            self._write_head(Head(self._head.sequence, is_declined=True, excluded=self._excluded))

    def save_for_move(self, report_path: str) -> None:
        """The kernel supervisor calls this before the container is removed, and reads the report."""
        report = MoveReport(report_path)
        report.write(dict.fromkeys(self._variables(), UNSAVED))
        try:
            with using_process_reserve():
                report.write(self.save(report))
        finally:
            report.write_space(self._scheduler.unsaved_bytes, self._store)

    def save(self, report: MoveReport | None = None) -> dict[str, str]:
        if self._refusal:
            raise OSError(self._refusal)
        self._is_saving = True
        unreported = {name: f"not restored ({reason})" for name, reason in self._unreported().items()}
        if self._restore and self._is_restoring and not (self._restore.pending or self._store.is_intact()):
            self._finish_restore(self._restore)
        if self._is_restoring:
            # No code has run since the restore. The stored checkpoint is current, and still names the lost variables.
            return unreported
        cells = self._cells[-1:]
        rebound = self._advance(self._shell.execution_count - 1)
        # The calling code may continue.
        for cell in cells:
            self._note(cell)
        self._has_saved = True
        self._store.write_head(self._head)
        self._head_failure = {}
        if report:
            report.write(dict.fromkeys(self._head.objects, UNSAVED))
        return unreported | self._snapshot_now(rebound, report)

    def _snapshot_now(self, rebound: set[str], report: MoveReport | None = None) -> dict[str, str]:
        self._scheduler.save(self._head, rebound, report)
        if failure := self._scheduler.problems.get(EVERYTHING):
            raise OSError(f"cannot save the variables: {failure}")
        return dict(self._scheduler.problems)

    def _load(self, is_format_1: bool) -> None:
        self._restore = restore = Restore(self._store, self._shell.user_ns)
        self._is_restoring = self._is_report_due = True
        if is_format_1:
            restore.load_format_1()
        else:
            restore.load()
        restore.lost = restore.head.unreported | restore.lost
        self._head, self._is_declined, self._excluded = restore.head, restore.head.is_declined, restore.head.excluded
        self._is_enabled |= restore.head.is_enabled
        if self._is_declined and not (restore.values or restore.pending or restore.lost):
            self._restore, self._is_restoring, self._is_report_due = None, False, False
        self._adopt(restore)
        with suppress(OSError):
            if is_format_1:
                # The head overwrites the old file, so the snapshot must exist first.
                self._snapshot_now(self._advance(self._head.cell))
            self._store.write_head(self._head)

    def _adopt(self, restore: Restore) -> None:
        self._restored = {*restore.values, *restore.pending}
        self._ids = {name: id(value) for name, value in restore.values.items()}
        self._attributes |= {name for name in [*self._restored, *restore.withheld] if "." in name}

    def before_cell(self, source: str, is_users: bool) -> None:
        with self._lock:
            cell = read_cell(self._shell, source)
            if self._restore and self._is_restoring and (is_users or not self._restore.waits_despite(cell.names)):
                self._finish_restore(self._restore)
            if self._is_report_due and is_users:
                self._report_restore()
            if self._is_saving and not self._head.sequence:
                # Without it, a kill during the first save would look like the loss of a head.
                self._write_head(self._head)
            if not self._note(cell):
                self._scheduler.yield_to_inert_cell(is_running=True)
            elif self._is_saving:
                self._scheduler.cell_started(cell.names | self._changes.exposed, cell.may_release(self._head.objects))
            if self._is_saving and is_users:
                self._warn(self._scheduler.warnings())

    def after_cell(self, is_users: bool, has_succeeded: bool) -> None:
        with self._lock:
            self.after_silent_request(has_succeeded)
            self._checkpoint(is_cell=True)
            if self._is_unread and is_users:
                # The checkpoint is now outdated. Without its head, a restore leaves its values to %recover.
                with suppress(OSError):
                    self._store.head_path.unlink(missing_ok=True)
                    self._is_unread = False
            if self._is_saving and is_users:
                self._warn(self._scheduler.warnings() | self._head_failure)

    def before_silent_request(self, source: str) -> None:
        """Its changes are saved with the next cell."""
        cell = read_cell(self._shell, source)
        if self._restore and self._is_restoring and cell.names.intersection(self._restore.pending):
            self._finish_restore(self._restore)
        self._note(cell)

    def after_silent_request(self, has_succeeded: bool) -> None:
        if has_succeeded and self._has_saved and self._cells and self._cells[-1].ends_with_save:
            self._changes.used = None

    def before_callback(self) -> None:
        with self._lock:
            self._changes.use(set())
            if self._is_saving and not self._events.is_in_cell:
                self._scheduler.cell_started(self._changes.exposed, may_release=False)

    def after_callback(self) -> None:
        with self._lock:
            self._changes.use(set())
            if not self._events.is_in_cell:
                self._checkpoint(is_cell=False)

    def _note(self, cell: Cell) -> bool:
        """Returns whether the cell may change an object."""
        self._cells, self._has_saved = [*(self._cells if self._is_saving else ()), cell], False
        self._attributes |= namespace.assigned_attributes(cell.source, cell.tree)
        return self._changes.note(cell)

    def _checkpoint(self, is_cell: bool) -> None:
        if not self._is_saving or self._is_restoring:
            return
        before = self._head
        rebound = self._advance(self._shell.execution_count - 1, has_finished=is_cell, reads_settings=is_cell)
        head = self._head
        has_changed = head.used.get(ANY_CELL) == head.sequence or head.objects != before.objects or not rebound.isdisjoint(head.objects)
        # The cell has finished, so an interrupt only ends the wait.
        with suppress(KeyboardInterrupt):
            if has_changed or self._scheduler.needs_save:
                self._scheduler.checkpoint(head, rebound, waits=is_cell)
            else:
                self._scheduler.yield_to_inert_cell(is_running=False)
        # Written last, so that a kill during the wait restores the whole state before the cell, instead of a part of the state after it.
        self._write_head(head)
        self._status.update()

    def _write_head(self, head: Head) -> None:
        try:
            self._store.write_head(head)
            self._head_failure = {}
        except OSError as error:
            self._head_failure = {EVERYTHING: describe(error)}

    def _current_status(self) -> Status | None:
        cell, is_behind = self._head.cell, self._scheduler.is_behind
        problems = self._scheduler.problems | self._head_failure
        if reason := self._refusal or (self._is_saving and problems.get(EVERYTHING)):
            return failed(reason)
        if not self._is_saving:
            return None
        problems = {name: reason for name, reason in problems.items() if name in self._ids and reason not in EXPECTED}
        problems |= {name: f"not restored ({reason})" for name, reason in self._unreported().items() if reason not in EXPECTED}
        if is_behind:
            return Status(state="saving", cell=None, problems=problems, size=None)
        size = sum(entry.size for entry in self._scheduler.snapshot.entries.values()) or None
        return Status(state="partial" if problems else "saved", cell=cell, problems=problems, size=size)

    def _unreported(self) -> dict[str, str]:
        """The reason for each lost variable or setting, until the user's first cell. Hidden code may define a variable again."""
        lost = dict(self._restore.lost) if self._restore and self._is_report_due else {}
        return {name: reason for name, reason in lost.items() if name in self._restored or name not in self._ids}

    def _variables(self) -> dict[str, Any]:
        return namespace.variables(self._shell, self._attributes)

    def _advance(self, cell: int, has_finished: bool = False, reads_settings: bool = True) -> set[str]:
        """Makes the next head, and returns the names that were rebound."""
        head = Head(self._head.sequence + 1, self._head.cell if self._is_report_due else cell, self._is_enabled)
        head.is_declined, head.excluded = self._is_declined, self._excluded
        head.included = with_current_request(self._head.included, self._shell, has_finished)
        variables = self._variables()
        for name, value in variables.items():
            if name in head.excluded:
                head.objects.append(name)
            elif namespace.is_constant(value) and not secrets.is_in(value):
                head.constants[name] = value
            elif namespace.is_imported_module(value):
                head.modules[name] = attributes_of(value)["__name__"]
            else:
                head.objects.append(name)
        rebound = {name for name, value in variables.items() if self._ids.get(name) != id(value)}
        if changed := self._scheduler.take_changed_by_files():
            self._changes.use(changed)
        used = self._changes.take(variables, head.objects, rebound, self._scheduler.snapshot.links)
        marked = () if used is None else [ANY_CELL, *used & {EVERYTHING, *self._ids}]
        head.used, head.exposed = self._head.used | dict.fromkeys([*marked, *rebound], head.sequence), set(self._changes.exposed)
        self._unsaved |= {name for each in self._cells for name in settings.unsaved_in(each.source, head.modules)}
        head.settings, head.unsaved = self._head.settings, self._head.unsaved
        if reads_settings and (used is not None or not head.settings or (self._restore and self._head is self._restore.head)):
            head.settings = settings.capture(self._initial_environment, head.modules.values())
            head.unsaved = settings.unsaved(self._initial_environment) | dict.fromkeys(self._unsaved, settings.NOT_SAVED)
        self._head, self._cells, self._ids = head, [], {name: id(value) for name, value in variables.items()}
        head.unreported = self._unreported()
        return rebound

    def _finish_restore(self, restore: Restore) -> None:
        self._is_restoring, modules = False, set(sys.modules)
        # After loading extensions, IPython runs startup files and hides all names from %who.
        for name, value in restore.values.items():
            namespace.assign(self._shell.user_ns, name, value)
            self._shell.user_ns_hidden.pop(name, None)
        try:
            # This also applies the settings again, because IPython's banner draws a random number.
            restore.finish()
        finally:
            self._adopt(restore)
            restore.values.clear()
        self._imported_again = [name for name in list(sys.modules) if name not in modules and is_users_module(name)]
        if not self._is_saving:
            self._discard()

    def _report_restore(self) -> None:
        restore, lost, self._is_report_due = self._restore, self._unreported(), False
        if restore is None:
            print(f"regent: {self._refusal}", file=sys.stderr)
            return
        if not (self._restored or lost or self._is_enabled):
            return
        count = f"{len(self._restored)} variable{'' if len(self._restored) == 1 else 's'}"
        print(f"regent: the kernel was replaced; restored {count} as of the end of cell [{restore.head.cell}]")
        _print_reasons("not restored", lost, sys.stdout)
        if self._imported_again:
            print(f"regent: imported again, which ran their top-level code: {', '.join(self._imported_again)}")
        if restore.withheld:
            print(f"regent: %recover loads the last saved values of {', '.join(restore.withheld)}")

    def _recover(self, line: str) -> None:
        """%recover [NAME ...]: loads the last saved values of variables that were not restored. They may be outdated."""
        if self._restore is None:
            raise UsageError("this kernel was not restored from a checkpoint")
        defined = self._variables()
        names = line.replace(",", " ").split() or [name for name in self._restore.withheld if name not in defined]
        if unknown := [name for name in names if name not in self._restore.withheld]:
            raise UsageError(f"nothing to recover for {', '.join(unknown)}")
        _print_reasons("not restored", self._restore.recover(names), sys.stderr)

    def _warn(self, problems: dict[str, str]) -> None:
        """Warns a notebook that has opted in, once per variable and reason. A due save is normal."""
        if not self._is_enabled:
            return
        current = {name: reason for name, reason in problems.items() if name == EVERYTHING or name in self._ids}
        new = {name: reason for name, reason in current.items() if reason not in (self._warned.get(name), *EXPECTED, UNSAVED)}
        self._warned = current
        _print_reasons("not saved", new, sys.stderr)
        if self._scheduler.is_large and not self._has_announced_large:
            self._has_announced_large = True
            print("regent: the variables are large, so they are now saved in the background, seconds after each cell", file=sys.stderr)


def _mark_as_loaded(extensions: Any) -> None:
    """`%unload_ext regent` needs the mark. With it, IPython would answer `%load_ext regent` with a complaint instead of opting in."""
    load = extensions.load_extension

    def load_extension(name: str) -> object:
        extensions.loaded -= {"regent"} & {name}
        return load(name)

    extensions.loaded.add("regent")
    extensions.load_extension = load_extension


def _print_reasons(label: str, reasons: dict[str, str], file: Any) -> None:
    names = defaultdict(list)
    for name, reason in reasons.items():
        names[reason].append("all variables" if name == EVERYTHING else name)
    for reason, group in names.items():
        print(f"regent: {label}: {', '.join(group)} ({reason})", file=file)
