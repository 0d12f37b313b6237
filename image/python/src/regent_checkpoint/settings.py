"""Process-wide state that affects results, but is not held by any variable."""

import io
import os
import pickle
import re
import sys
import tempfile
import time
import types
import warnings
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, suppress
from importlib import import_module
from pathlib import Path
from typing import Any

import cloudpickle
from IPython.core.getipython import get_ipython

from regent_jupyter.packages.search_path import from_stored

from . import secrets, upstream
from .hooks import Hooks, UnknownHook
from .origins import UsersCode, attributes_of
from .records import describe

NOT_SAVED = "it is not part of a checkpoint"
AUTORELOAD_STATE = ("enabled", "check_all", "autoload_obj", "modules", "skip_modules")
# Cells that change the session in a way that is not restored, and that cannot be read without an effect.
UNSAVED_CALLS = re.compile(
    r"^\s*(%(?:config|alias|xmode|precision|pdb|matplotlib(?= +(?!inline)\w)))\b|\b(tqdm\.pandas|register_\w*magic)\b", re.MULTILINE
)


def _pandas_options(pandas: Any) -> dict[str, object]:
    upstream.require("pandas options")
    config = pandas._config.config

    def value_of(key: str) -> object:
        value = config._global_config
        for part in key.split("."):
            value = value[part]
        return value

    return {key: value for key, option in config._registered_options.items() if (value := value_of(key)) != option.defval}


def _plot_style(matplotlib: Any) -> dict[str, object]:
    upstream.require("Matplotlib style")
    changed = {key: value for key, value in dict.items(matplotlib.rcParams) if value != dict.get(matplotlib.rcParamsOrig, key)}
    return {key: value for key, value in changed.items() if key not in ("backend", "interactive")}


def _set_path(_sys: object, stored: list[str]) -> None:
    """The path of another Python would make every later import fail, or load the wrong files."""
    library = os.path.dirname(os.__file__)
    if library in sys.path and library not in stored:
        raise ValueError("it belongs to another installation of Python")
    sys.path = from_stored(stored)


def _locale(locale: Any) -> str | None:
    names = locale.setlocale(locale.LC_ALL)
    return None if all(part.rpartition("=")[2] in ("C", "C.UTF-8") for part in names.split(";")) else names


def _umask(_os: object) -> int | None:
    """os.umask() would change it for a moment, also for other threads."""
    mask = int(re.findall(rb"Umask:\s*(\d+)", Path("/proc/self/status").read_bytes())[0], 8)
    return None if mask == 0o022 else mask


def _warning_filters(_warnings: object) -> list[tuple]:
    def pattern(part: Any) -> str:
        return f"{re.escape(part)}$" if isinstance(part, str) else getattr(part, "pattern", "")

    filters: list[Any] = list(warnings.filters)
    return [(action, pattern(text), kind.__module__, kind.__name__, pattern(module), line) for action, text, kind, module, line in filters]


def _set_warning_filters(_warnings: object, filters: list[tuple]) -> None:
    """A module that is not imported yet adds its own filters when it is."""
    warnings.resetwarnings()
    for action, text, owner, name, module, line in filters:
        if kind := attributes_of(sys.modules.get(owner)).get(name):
            warnings.filterwarnings(action, text, kind, module, line, append=True)


def _reloader() -> Any:
    shell: Any = get_ipython()
    return getattr(shell.magics_manager.registry.get("AutoreloadMagics"), "_reloader", None)


def _autoreload(_module: object) -> dict[str, object] | None:
    return {name: vars(reloader)[name] for name in AUTORELOAD_STATE} if (reloader := _reloader()) else None


def _set_autoreload(_module: object, state: dict[str, object]) -> None:
    shell: Any = get_ipython()
    shell.extension_manager.load_extension("autoreload")
    vars(_reloader()).update(state)
    # It reloads a module only if it has seen an older version.
    _reloader().check(check_all=True, do_reload=False)


# The module, a getter and a setter. The first two come first because imports depend on them.
# None is the default and is not stored.
SETTINGS: dict[str, tuple[str, Callable[[Any], object], Callable[[Any, Any], object]]] = {
    "working directory": ("os", lambda m: m.getcwd(), lambda m, value: m.chdir(value)),
    "sys.path": ("sys", lambda m: m.path, _set_path),
    "locale": ("locale", _locale, lambda m, value: m.setlocale(m.LC_ALL, value)),
    "umask": ("os", _umask, lambda m, value: m.umask(value)),
    "socket timeout": ("socket", lambda m: m.getdefaulttimeout(), lambda m, value: m.setdefaulttimeout(value)),
    "recursion limit": ("sys", lambda m: m.getrecursionlimit(), lambda m, value: m.setrecursionlimit(value)),
    "decimal context": ("decimal", lambda m: m.getcontext(), lambda m, value: m.setcontext(value)),
    "random state": ("random", lambda m: m.getstate(), lambda m, value: m.setstate(value)),
    "NumPy random state": ("numpy.random", lambda m: m.get_state(legacy=False), lambda m, value: m.set_state(value)),
    "NumPy print options": ("numpy", lambda m: m.get_printoptions(), lambda m, value: m.set_printoptions(**value)),
    "NumPy error handling": ("numpy", lambda m: m.geterr(), lambda m, value: m.seterr(**value)),
    "pandas options": ("pandas", _pandas_options, lambda m, value: [m.set_option(*item) for item in value.items()]),
    "Matplotlib style": ("matplotlib", _plot_style, lambda m, value: m.rcParams.update(value)),
    "scikit-learn configuration": ("sklearn", lambda m: m.get_config(), lambda m, value: m.set_config(**value)),
    "warning filters": ("warnings", _warning_filters, _set_warning_filters),
    "%autoreload": ("IPython.extensions.autoreload", _autoreload, _set_autoreload),
}


class _Pickler(cloudpickle.Pickler):
    """An option can hold any object, such as a function that formats numbers."""

    def reducer_override(self, obj: Any) -> Any:
        if not (issubclass(type(obj), type | types.FunctionType) or Hooks().are_harmless(obj)):
            raise UnknownHook
        return super().reducer_override(obj)


def _dump(value: object) -> bytes:
    _Pickler(file := io.BytesIO()).dump(value)
    return b"" if secrets.is_in(file.getvalue()) else file.getvalue()


def _changed_environment(initial: dict[str, str]) -> dict[str, str | None]:
    current = dict(os.environ)
    return {name: current.get(name) for name, _ in current.items() ^ initial.items()}


def unsaved_in(source: str, modules: dict[str, str]) -> set[str]:
    """What a cell has set up that a restore can only name. `modules` has the imported modules by variable."""
    names = {"".join(groups) for groups in UNSAVED_CALLS.findall(source)}
    duckdb = "|".join(name for name, module in modules.items() if module == "duckdb")
    if (duckdb and re.search(rf"\b({duckdb})\.(?!connect\b)[a-z]", source)) or re.search(r"from duckdb import (?!connect\b)", source):
        names.add("DuckDB's default database")
    return names


def unsaved(initial_environment: dict[str, str]) -> dict[str, str]:
    """The reason for each part of the process's state that capture() leaves out."""
    shell: Any = get_ipython()
    app = getattr(getattr(shell, "kernel", None), "parent", None)
    automatic = [name for option in ("default_extensions", "extensions", "extra_extensions") for name in getattr(app, option, ())]
    loaded = {name.removeprefix("IPython.extensions.") for name in shell.extension_manager.loaded}
    names = [f"%load_ext {name}" for name in sorted(loaded - {"regent", "autoreload", *automatic})]
    if (logging := sys.modules.get("logging")) and (logging.root.handlers or logging.root.level != logging.WARNING):
        names.append("logging configuration")
    hidden = [f"${name}" for name, text in _changed_environment(initial_environment).items() if text and secrets.is_in(text)]
    return dict.fromkeys(names, NOT_SAVED) | dict.fromkeys(hidden, secrets.REASON)


def capture(initial_environment: dict[str, str], modules: Iterable[str]) -> dict[str, bytes]:
    """A setting that cannot be read is stored empty, so that apply() reports it."""
    changes = {name: text for name, text in _changed_environment(initial_environment).items() if not (text and secrets.is_in(text))}
    settings = {"environment": pickle.dumps(changes)}
    for name, (module, read, _) in SETTINGS.items():
        if module in sys.modules:
            try:
                if (value := read(sys.modules[module])) is not None:
                    settings[name] = _dump(value)
            except (Exception, UnknownHook):
                settings[name] = b""
    prefixes = tuple(f"{module}." for module in modules)
    settings["submodules"] = pickle.dumps([name for name in list(sys.modules) if name.startswith(prefixes)])
    return settings


def other_python(settings: dict[str, bytes]) -> str | None:
    """The cache tag of the Python that saved the settings, unless this one has the same. Only the stored `sys.path` shows it."""
    found = re.search(rb"/lib(?:64)?/python(3\d+)\.zip", settings.get("sys.path", b""))
    version = found[1].decode() if found else None
    return None if version in (None, f"3{sys.version_info.minor}") else f"cpython-{version}"


def apply(settings: dict[str, bytes], guard: Callable[[str], AbstractContextManager[None]]) -> dict[str, str]:
    """Returns the reason for each setting that was not restored. `guard` encloses each one, because its imports can run any code."""
    failures = {}
    for name, data in settings.items():
        try:
            with guard(name):
                _apply(name, pickle.loads(data))
        except UsersCode:
            pass
        except Exception as error:
            failures[name] = describe(error) if data else "it could not be saved"
    return failures


def _set_environment(values: dict[str, str | None]) -> None:
    changes = {variable: text for variable, text in values.items() if os.environ.get(variable) != text}
    for variable, text in changes.items():
        if text is None:
            del os.environ[variable]
        else:
            os.environ[variable] = text
    # The kernel has read and cached these at its start. Libraries are imported after this.
    if changes.keys() & {"TZ", "TZDIR"}:
        time.tzset()
    if changes.keys() & {"TMPDIR", "TEMP", "TMP"}:
        tempfile.tempdir = None


def _apply(name: str, value: Any) -> None:
    if name == "environment":
        _set_environment(value)
    elif name == "submodules":
        for module in value:
            # sys.modules also holds generated modules, which cannot be imported.
            with suppress(Exception, UsersCode):
                import_module(module)
    else:
        module, _, write = SETTINGS[name]
        write(import_module(module), value)
