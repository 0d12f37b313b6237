"""Process-wide state that affects results, but is not held by any variable."""

import os
import pickle
import sys
from collections.abc import Callable, Iterable
from contextlib import suppress
from importlib import import_module
from typing import Any

import cloudpickle

from regent_packages.search_path import from_stored, to_stored

from .records import describe


def _pandas_options(config: Any) -> dict[str, object]:
    def value_of(key: str) -> object:
        value = config._global_config
        for part in key.split("."):
            value = value[part]
        return value

    return {key: value for key, option in config._registered_options.items() if (value := value_of(key)) != option.defval}


def _plot_style(matplotlib: Any) -> dict[str, object]:
    changed = {key: value for key, value in dict.items(matplotlib.rcParams) if value != dict.get(matplotlib.rcParamsOrig, key)}
    return {key: value for key, value in changed.items() if key not in ("backend", "interactive")}


# The module, a getter and a setter. The first two come first because imports depend on them.
SETTINGS: dict[str, tuple[str, Callable[[Any], object], Callable[[Any, Any], object]]] = {
    "working directory": ("os", lambda m: m.getcwd(), lambda m, value: m.chdir(value)),
    "sys.path": ("sys", lambda m: to_stored(m.path), lambda m, value: setattr(m, "path", from_stored(value))),
    "recursion limit": ("sys", lambda m: m.getrecursionlimit(), lambda m, value: m.setrecursionlimit(value)),
    "decimal context": ("decimal", lambda m: m.getcontext(), lambda m, value: m.setcontext(value)),
    "random state": ("random", lambda m: m.getstate(), lambda m, value: m.setstate(value)),
    "NumPy random state": ("numpy.random", lambda m: m.get_state(legacy=False), lambda m, value: m.set_state(value)),
    "NumPy print options": ("numpy", lambda m: m.get_printoptions(), lambda m, value: m.set_printoptions(**value)),
    "NumPy error handling": ("numpy", lambda m: m.geterr(), lambda m, value: m.seterr(**value)),
    "pandas options": ("pandas._config.config", _pandas_options, lambda m, value: [m.set_option(*item) for item in value.items()]),
    "Matplotlib style": ("matplotlib", _plot_style, lambda m, value: m.rcParams.update(value)),
}


def capture(initial_environment: dict[str, str], modules: Iterable[str]) -> dict[str, bytes]:
    """A setting that cannot be read is stored empty, so that apply() reports it."""
    changes = {name: os.environ.get(name) for name, _ in os.environ.items() ^ initial_environment.items()}
    settings = {"environment": pickle.dumps(changes)}
    for name, (module, read, _) in SETTINGS.items():
        if module in sys.modules:
            settings[name] = b""
            with suppress(Exception):
                settings[name] = cloudpickle.dumps(read(sys.modules[module]))
    prefixes = tuple(f"{module}." for module in modules)
    settings["submodules"] = pickle.dumps([name for name in list(sys.modules) if name.startswith(prefixes)])
    return settings


def apply(settings: dict[str, bytes]) -> dict[str, str]:
    """Returns the reason for each setting that was not restored."""
    failures = {}
    for name, data in settings.items():
        try:
            _apply(name, pickle.loads(data))
        except Exception as error:
            failures[name] = describe(error) if data else "it could not be saved"
    return failures


def _apply(name: str, value: Any) -> None:
    if name == "environment":
        for variable, text in value.items():
            if text is None:
                os.environ.pop(variable, None)
            else:
                os.environ[variable] = text
    elif name == "submodules":
        for module in value:
            # sys.modules also holds generated modules, which cannot be imported.
            with suppress(Exception):
                import_module(module)
    else:
        module, _, write = SETTINGS[name]
        write(import_module(module), value)
