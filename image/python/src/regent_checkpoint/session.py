"""Connects checkpoints to IPython's events, and reports to the user."""

import ast
import atexit
import os
import socket
import sys
import threading
from collections import defaultdict
from contextlib import suppress
from typing import Any

from IPython.core.error import UsageError

import regent

from . import namespace, settings, upstream
from .included import report_restore, with_current_request
from .progress import CrashMarker, MoveReport
from .records import ANY_CELL, CLOSED_FILE, CRASHED, EVERYTHING, UNSAVED, Head, describe
from .restore import Restore
from .scheduler import Scheduler
from .startup import is_users_cell
from .status import Status, StatusWriter, failed
from .store import FORMAT, Store
from .threads import using_process_reserve


class _Interrupted(ast.NodeTransformer):
    """IPython runs a cell even if a hook before it was interrupted, so this replaces the cell's code."""

    def visit(self, node: ast.AST) -> ast.AST:
        return ast.parse("raise KeyboardInterrupt")


_INTERRUPTED = _Interrupted()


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
        # A kernel that was saved for a move keeps its checkpoint current, but its successor does not.
        self._is_enabled = self._is_saving = False
        # The first request completes a restore, and the user's first cell reports it.
        self._is_restoring = self._is_report_due = self._has_announced_large = False
        self._restored: set[str] = set()
        self._refusal = ""
        self._head_failure: dict[str, str] = {}
        # Cells nest, as in %%capture.
        self._running: list[object] = []
        self._used: set[str] = set()
        self._ids: dict[str, int] = {}
        self._attributes = {path for cell in shell.history_manager.input_hist_raw for path in namespace.assigned_attributes(shell, cell)}
        self._warned: dict[str, str] = {}
        shell.events.register("pre_run_cell", self._before_cell)
        shell.events.register("post_run_cell", self._after_cell)
        shell.register_magic_function(self._recover, magic_name="recover")
        # A requested restart must not look like a crash during a save.
        atexit.register(CrashMarker(store).clear)

    def start(self) -> None:
        try:
            self._start()
        except Exception as error:
            self._refusal = f"cannot read the checkpoint ({describe(error)}); no variable is restored or saved until the kernel restarts"
            self._restore, self._is_restoring, self._is_report_due = None, False, True
        self._status.update()

    def _start(self) -> None:
        """Restores the checkpoint. A kernel that restarts in the same container starts empty, unless it died during a save."""
        marker = CrashMarker(self._store)
        crashed = marker.read()
        header = self._store.read_header()
        if header.get("format", FORMAT) > FORMAT:
            self._refusal = f"a newer release wrote {self._store.head_path}; this kernel's variables are neither restored nor saved"
            self._is_report_due = True
            return
        if header.get("container") == socket.gethostname() and os.environ.get("REGENT_RESTORE") != "1" and crashed is None:
            regent.discard(self._store.kernel_id)
        elif header or self._store.head_path.exists():
            self._load(is_format_1=header.get("format") == 1)
        if self._restore and crashed:
            self._scheduler.excluded = dict.fromkeys(crashed, CRASHED)
            self._restore.lost |= {name: CRASHED for name in crashed if name in self._restore.lost}
        marker.clear()
        if self._restore:
            report_restore(self._restore.head, (name for name, reason in self._restore.lost.items() if reason != CLOSED_FILE))
        if self._is_enabled or regent.is_on_for_all():
            self._shell.extension_manager.load_extension("regent")
        else:
            self._status.remove()

    def enable(self) -> None:
        self._is_enabled = self._is_saving = not self._refusal
        if self._refusal:
            print(f"regent: {self._refusal}", file=sys.stderr)

    def disable(self) -> None:
        self._is_enabled = self._is_saving = False
        for finished in self._scheduler.cancel():
            finished.wait()
        if not self._refusal:
            self._status.remove()
            self._discard()

    def _discard(self) -> None:
        """Keeps what %recover can still load."""
        self._store.invalidate()
        if not (self._restore and self._restore.withheld):
            regent.discard(self._store.kernel_id)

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
        if self._is_restoring:
            # No code has run since the restore. The stored checkpoint is current, and still names the lost variables.
            return unreported
        used = set(self._used)
        rebound = self._advance(self._shell.execution_count - 1)
        # The calling cell may continue.
        self._used = used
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
        self._head, self._is_enabled = restore.head, restore.head.is_enabled
        self._restored = set(restore.values)
        self._ids = {name: id(value) for name, value in restore.values.items()}
        self._attributes |= {name for name in [*restore.values, *restore.withheld] if "." in name}
        with suppress(OSError):
            if is_format_1:
                # The head overwrites the old file, so the snapshot must exist first.
                self._snapshot_now(self._advance(self._head.cell))
            self._store.write_head(self._head)

    def _before_cell(self, info: Any) -> None:
        # An interrupt can make IPython skip the hook after a cell. Later cells must not count as parts of that one.
        if threading.current_thread() is threading.main_thread() and not namespace.is_called_from(self._shell.user_ns, sys._getframe()):
            self._running.clear()
        self._running.append(info)
        try:
            if self._is_saving:
                names = namespace.names_in_cell(info.raw_cell, self._shell.user_ns)
                self._used |= names
                self._scheduler.cell_started(names)
        except KeyboardInterrupt:
            self._scheduler.cancel()
            self._shell.ast_transformers.append(_INTERRUPTED)
        if self._restore and self._is_restoring:
            self._is_restoring = False
            self._finish_restore(self._restore)
        if self._is_report_due and is_users_cell(info):
            self._report_restore()
        self._attributes |= namespace.assigned_attributes(self._shell, info.raw_cell)
        if self._is_saving and is_users_cell(info):
            self._warn(self._scheduler.warnings())

    def _after_cell(self, result: Any) -> None:
        with suppress(ValueError):
            self._shell.ast_transformers.remove(_INTERRUPTED)
        if result is None:
            self._running.clear()
        elif result.info in self._running:
            del self._running[self._running.index(result.info) :]
        if self._running or not self._is_saving or self._is_restoring:
            return
        rebound = self._advance(self._shell.execution_count - 1, has_finished=True)
        head, self._head_failure = self._head, {}
        try:
            self._store.write_head(head)
        except OSError as error:
            self._head_failure = {EVERYTHING: describe(error)}
        # The cell has finished, so an interrupt only ends the wait.
        with suppress(KeyboardInterrupt):
            self._scheduler.checkpoint(head, rebound)
        if result is not None and is_users_cell(result.info):
            self._warn(self._scheduler.warnings() | self._head_failure)

    def _current_status(self) -> Status | None:
        cell, is_behind = self._head.cell, self._scheduler.is_behind
        problems = self._scheduler.problems | self._head_failure
        if reason := self._refusal or (self._is_saving and problems.get(EVERYTHING)):
            return failed(reason)
        if not self._is_saving:
            return None
        problems = {name: reason for name, reason in problems.items() if name in self._ids and reason != CLOSED_FILE}
        problems |= {name: f"not restored ({reason})" for name, reason in self._unreported().items() if reason != CLOSED_FILE}
        if is_behind:
            return Status(state="saving", cell=None, problems=problems)
        return Status(state="partial" if problems else "saved", cell=cell, problems=problems)

    def _unreported(self) -> dict[str, str]:
        """The reason for each lost variable or setting, until the user's first cell. Hidden code may define a variable again."""
        lost = dict(self._restore.lost) if self._restore and self._is_report_due else {}
        return {name: reason for name, reason in lost.items() if name in self._restored or name not in self._ids}

    def _variables(self) -> dict[str, Any]:
        return namespace.variables(self._shell, self._attributes)

    def _advance(self, cell: int, has_finished: bool = False) -> set[str]:
        """Makes the next head, and returns the names that were rebound."""
        head = Head(self._head.sequence + 1, self._head.cell if self._is_report_due else cell, self._is_enabled)
        head.included = with_current_request(self._head.included, self._shell, has_finished)
        variables = self._variables()
        for name, value in variables.items():
            if namespace.is_constant(value):
                head.constants[name] = value
            elif namespace.is_imported_module(value):
                head.modules[name] = value.__name__
            else:
                head.objects.append(name)
        rebound = {name for name, value in variables.items() if self._ids.get(name) != id(value)}
        used = (self._used | self._scheduler.take_changed_by_files()) & {EVERYTHING, *self._ids}
        head.used = self._head.used | dict.fromkeys([ANY_CELL, *used, *rebound], head.sequence)
        head.settings = settings.capture(self._initial_environment, head.modules.values())
        self._head, self._used, self._ids = head, set(), {name: id(value) for name, value in variables.items()}
        head.unreported = self._unreported()
        return rebound

    def _finish_restore(self, restore: Restore) -> None:
        # After loading extensions, IPython runs startup files and hides all names from %who.
        for name, value in restore.values.items():
            namespace.assign(self._shell.user_ns, name, value)
            self._shell.user_ns_hidden.pop(name, None)
        # IPython's banner draws a random number.
        settings.apply(restore.head.settings)
        restore.values.clear()
        if not self._is_saving:
            self._discard()

    def _report_restore(self) -> None:
        restore, lost, self._is_report_due = self._restore, self._unreported(), False
        if restore is None:
            print(f"regent: {self._refusal}", file=sys.stderr)
            return
        count = f"{len(self._restored)} variable{'' if len(self._restored) == 1 else 's'}"
        print(f"regent: the kernel was replaced; restored {count} as of the end of cell [{restore.head.cell}]")
        _print_reasons("not restored", lost, sys.stdout)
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
        """Warns once per variable and reason, but not about the closed file that every `with open(…)` leaves, or a save that is due."""
        current = {name: reason for name, reason in problems.items() if name == EVERYTHING or name in self._ids}
        new = {name: reason for name, reason in current.items() if reason not in (self._warned.get(name), CLOSED_FILE, UNSAVED)}
        self._warned = current
        _print_reasons("not saved", new, sys.stderr)
        if self._scheduler.is_large and not self._has_announced_large:
            self._has_announced_large = True
            print("regent: the variables are large, so they are now saved in the background, seconds after each cell", file=sys.stderr)


def _print_reasons(label: str, reasons: dict[str, str], file: Any) -> None:
    names = defaultdict(list)
    for name, reason in reasons.items():
        names[reason].append("all variables" if name == EVERYTHING else name)
    for reason, group in names.items():
        print(f"regent: {label}: {', '.join(group)} ({reason})", file=file)
