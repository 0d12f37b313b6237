"""Runs an installer as a transaction: the environment changes for every container if it succeeds, and for none if it does not."""

import ctypes
import os
import signal
import subprocess
from contextlib import suppress

from regent_sessions import sessions_of, signal_all

from . import disk, layout, migration, replica, store
from .errors import DoesNotFit, PackagesError, warn

_PR_SET_PDEATHSIG = 1
_CHECK_DISK_EVERY_S = 0.05


def save() -> None:
    """Commits changes that were made outside a transaction."""
    with replica.locked() as local:
        local.sync()
        if not local.changes():
            return
    with store.locked() as shared, replica.locked() as local:
        # A uv outside the transaction holds this lock while it installs.
        with suppress(FileNotFoundError):
            if layout.is_locked(f"{layout.VENV}/.lock"):
                raise PackagesError("uv is changing the packages. Repeat the command when it has finished")
        local.sync()
        local.save(shared)


def run(command: list[str]) -> int:
    """Returns the command's exit status."""
    # An import waits for `sync`, which does not need this module.
    from . import advice

    with store.locked() as shared:
        migration.migrate(shared)
        with replica.locked() as local:
            local.sync()
            # A rollback must not discard earlier changes.
            local.save(shared)
            unloaded = advice.Unloaded()
            try:
                with local.changing():
                    _run_installer(command)
                    local.save(shared)
            except subprocess.CalledProcessError as failure:
                return failure.returncode
            finally:
                _roll_back(local)
            advice.report(unloaded)
    return 0


def _roll_back(local: replica.Replica) -> None:
    try:
        if os.path.exists(layout.UNFINISHED):
            local.sync()
    except (OSError, PackagesError) as error:
        warn(f"the previous packages will be restored later: {error}")


def _run_installer(command: list[str]) -> None:
    is_guarded = "uninstall" not in command
    if is_guarded:
        disk.require(0)
    defaults = {"TMPDIR": str(replica.WORK), "PIP_SRC": str(migration.OLD_VENV / migration.CHECKOUTS)}
    environment = defaults | os.environ | {layout.INSTALLING: "1"}
    # An orphaned installer would go on writing during the rollback. Descriptors stay open for arguments such as <(…).
    prctl = ctypes.CDLL(None).prctl
    with subprocess.Popen(command, env=environment, close_fds=False, preexec_fn=lambda: prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)) as child:
        try:
            _wait(child, is_guarded)
        except BaseException as error:
            signal_all(_stop_tree(child.pid), signal.SIGKILL)
            child.wait()
            if isinstance(error, DoesNotFit):
                disk.free_caches()
            raise
    if child.returncode != 0:
        raise subprocess.CalledProcessError(child.returncode if child.returncode > 0 else 128 - child.returncode, command)


def _wait(child: subprocess.Popen[bytes], is_guarded: bool) -> None:
    while True:
        with suppress(subprocess.TimeoutExpired):
            child.wait(_CHECK_DISK_EVERY_S)
            return
        if is_guarded and disk.free_bytes() < disk.reserve_bytes():
            # Freeing takes time, in which the installer must not write. uv installs out of its cache.
            stopped = _stop_tree(child.pid)
            disk.require(0, keep_cache="uv")
            signal_all(stopped, signal.SIGCONT)


def _stop_tree(pid: int) -> list[int]:
    """The installer shares this process group, because it needs the terminal."""
    signal_all([pid], signal.SIGSTOP)
    return [pid, *(member for child in sessions_of(pid) for member in _stop_tree(child))]
