"""Runs at the start of every Python of the environment. It wraps installers, and updates the local copy before an import needs it."""

import os
import site
import sys
import time

from . import bytecode, import_hooks, layout

_PACKAGES = f"{layout.VENV}/{layout.SITE_PACKAGES}"
# After a failed update, imports use the local copy for this long.
_RETRY_S = 30
# `site` lists the .pth files before this module runs, so it may have missed one that is younger.
_STARTUP_NS = 2 * 10**9
_OOM_SCORE = "/proc/self/oom_score_adj"
_SERVER_OOM_SCORE = b"500\n"


def _path_files() -> dict[str, int]:
    with os.scandir(_PACKAGES) as entries:
        return {entry.name: entry.stat().st_ctime_ns for entry in entries if entry.name.endswith(".pth") and entry.name[0] not in ".!"}


def _is_nested_import() -> bool:
    frame = sys._getframe()
    while frame := frame.f_back:
        if frame.f_code.co_name == "_load_unlocked":
            return True
    return False


def _sync() -> None:
    """Uses a process, because importing modules here would change what the user's program imports."""
    command = layout.command("sync")
    try:
        os.waitpid(os.posix_spawn(command[0], command, os.environ), 0)
    except ChildProcessError:
        # The program reaps its children itself.
        pass


class Updater:
    """A finder that finds nothing. Each outermost import costs one read of the manifest."""

    def __init__(self) -> None:
        self.manifest: bytes | None = None
        self._retry_at = 0.0
        self._has_warned = False
        started = time.time_ns() - _STARTUP_NS
        self._loaded = {name: changed for name, changed in _path_files().items() if changed < started or name == "regent.pth"}

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        # A namespace package, whose path is no list, can get new members. A regular package is loaded already.
        if type(path) is list or name in sys.stdlib_module_names or name.startswith("regent_"):
            return
        try:
            if not _is_nested_import():
                self.update()
        except Exception as error:
            # The update relies on CPython's internals, and must not fail the user's import.
            if not self._has_warned:
                self._has_warned = True
                print(f"regent: cannot check for newly installed packages, so imports use the local copy: {error}", file=sys.stderr)

    def update(self) -> None:
        try:
            manifest = layout.read_manifest()
            if not layout.is_current(manifest):
                if time.monotonic() < self._retry_at:
                    return
                _sync()
                if not layout.is_current(manifest) and not layout.is_current(manifest := layout.read_manifest()):
                    self._retry_at = time.monotonic() + _RETRY_S
                    return
            if manifest != self.manifest:
                self.manifest = manifest
                sys.path_importer_cache.pop(_PACKAGES, None)
                self._load_path_files()
        except OSError:
            # Without the share, the local copy still works.
            pass

    def _load_path_files(self) -> None:
        """Editable installs consist of these."""
        loaded, self._loaded = self._loaded, _path_files()
        for name, changed in sorted(self._loaded.items()):
            if loaded.get(name) != changed:
                site.addpackage(_PACKAGES, name, None)


def _use_old_packages() -> None:
    """Until they are migrated, which can take minutes."""
    folder = f"{layout.OLD_VENV}/{layout.SITE_PACKAGES}"
    try:
        if set(os.listdir(folder)) - {"regent.pth", "regent_site.pth", "__pycache__"}:
            site.addsitedir(folder)
    except OSError:
        pass


def _yield_to_jupyter() -> None:
    """A job that a server extension starts has inherited the server's priority. It gets a kernel's, as from `expendable`."""
    try:
        if layout.read(_OOM_SCORE) == _SERVER_OOM_SCORE:
            os.nice(10)
            with open(_OOM_SCORE, "wb", buffering=0) as file:
                file.write(b"1000")
    except OSError:
        pass


def _start() -> None:
    _yield_to_jupyter()
    bytecode.install()
    import_hooks.install()
    if layout.INSTALLING in os.environ:
        return
    # sys.argv does not name the module yet. In the original it may be attached to its option, as in -Impip.
    program = sys.orig_argv[-len(sys.argv)] if sys.orig_argv else ""
    if layout.is_installer(program.partition("m")[2] if program.startswith("-") else program, sys.argv[1:]):
        command = layout.command("run", layout.PYTHON, *sys.orig_argv[1:])
        os.execv(command[0], command)
    updater = Updater()
    updater.update()
    if updater.manifest == b"":
        _use_old_packages()
    sys.meta_path.insert(0, updater)


_start()
