"""Pickles objects that belong to an imported module, such as sentinels and `os.environ`, by reference. A copy would be detached from it."""

import gc
import hashlib
import pickle
import sys
import types
from collections.abc import Callable
from importlib import import_module
from typing import Any, cast

from .hooks import UnknownHook, has_known_methods
from .namespace import ATOMS
from .origins import attributes_of, is_users_module

# These are taken from the new process as they are; settings.py restores the state of most.
PROCESS_OBJECTS = {
    "sys": ("path", "modules", "stdin", "stdout", "stderr"),
    "os": ("environ",),
    "random": ("_inst",),
    "numpy.random.mtrand": ("_rand",),
    "matplotlib": ("rcParams",),
    "pandas": ("options",),
    "__main__": ("__dict__", "In", "Out"),
}
# These modules also refer to the notebook's own objects.
NOT_OWNERS = ("__main__", "__mp_main__", "builtins", "sys")
NEVER_OWNED = ATOMS | {tuple, frozenset, type, types.FunctionType, types.BuiltinFunctionType, types.MethodType, types.ModuleType}


class _Index:
    """Where modules hold their objects, by id. Reading every module takes longer than most saves, so the index outlives a save."""

    def __init__(self) -> None:
        self.own: dict[int, tuple[str, str]] = {}
        # These belong to a module only if a variable names them too.
        self.public: dict[int, tuple[str, str]] = {}
        self._sizes: dict[str, int] = {}

    def update(self, is_thorough: bool) -> None:
        for name, module in list(sys.modules.items()):
            if type(module) is types.ModuleType and (self._sizes.get(name) != len(vars(module)) or is_thorough):
                if name not in NOT_OWNERS and vars(module).get("__spec__"):
                    self._scan(name, module)
                if not is_users_module(name):
                    self._sizes[name] = len(vars(module))

    def _scan(self, module_name: str, module: types.ModuleType) -> None:
        for name, value in vars(module).copy().items():
            kind = type(value)
            if (type(kind) is type and kind in NEVER_OWNED) or issubclass(kind, type):
                continue
            is_own = kind is object or kind.__module__ == module_name
            places = self.own if is_own else self.public
            if (is_own or not name.startswith("_")) and not _holds(places.get(id(value)), value):
                places[id(value)] = (module_name, name)


def _holds(place: tuple[str, str] | None, value: object) -> bool:
    return place is not None and attributes_of(sys.modules.get(place[0])).get(place[1]) is value


_index = _Index()


class ImportedObjects:
    def __init__(self, variables: dict[str, object], is_thorough: bool) -> None:
        _index.update(is_thorough)
        # None stands for an object that the notebook has assigned to a module.
        self._owners: dict[int, tuple[str, str] | None] = {}
        for name, value in variables.items():
            if "." in name:
                self._owners[id(value)] = None
            elif _holds(place := _index.public.get(id(value)), value) and not _holds(_index.own.get(id(value)), value):
                self._owners.setdefault(id(value), place)
        for module, names in PROCESS_OBJECTS.items():
            for name in names:
                value = getattr(sys.modules.get(module), name, None)
                if value is not None and not (module == "__main__" and name in variables):
                    self._owners[id(value)] = (module, name)

    def reference(self, value: object, announce: Callable[[object], None], runs_unknown_code: bool) -> tuple[str, str, str | None] | None:
        """The arguments for resolve(), or None if no module owns the value. `announce` precedes the pickling of each object."""
        key = id(value)
        place = self._owners[key] if key in self._owners else _index.own.get(key)
        if place is None or not (key in self._owners or _holds(place, value)):
            return None
        module, name = place
        return module, name, None if name in PROCESS_OBJECTS.get(module, ()) else _fingerprint(value, announce, runs_unknown_code)


def resolve(module: str, name: str, fingerprint: str | None) -> object:
    value = getattr(import_module(module), name)
    if fingerprint is not None and fingerprint != _fingerprint(value):
        raise pickle.UnpicklingError(f"{module}.{name} has a different value after a new import")
    return value


def reduce_lazy_import(value: object) -> tuple:
    """Stores the statement, because resolving the name would import the module in the middle of a save."""
    name = repr(value).split("'")[1]
    if any(type(each) is type(value) for each in gc.get_referents(value)):
        module, _, name = name.rpartition(".")
        return make_lazy_import, (f"lazy from {module} import {name}", name)
    package = name.partition(".")[0]
    # Each `lazy import a.b` binds `a` again, but the earlier submodules stay pending.
    pending = sorted(each for each in list(vars(sys)["lazy_modules"]) if each.startswith(f"{package}."))
    return make_lazy_import, (f"lazy import {', '.join([*pending, name])}", package)


def make_lazy_import(statement: str, name: str) -> object:
    scope: dict[str, object] = {"__name__": "__main__"}
    exec(statement, scope)
    return scope[name]


class _Fingerprinter(pickle.Pickler):
    announce: Callable[[object], None]
    runs_unknown_code: bool

    def reducer_override(self, obj: object) -> Any:
        self.announce(obj)
        return NotImplemented

    def persistent_id(self, obj: object) -> object:
        if not issubclass(type(obj), set | frozenset):
            return None
        self.announce(obj)
        items = list(cast(set, obj))
        if not (self.runs_unknown_code or all(has_known_methods(kind, ["__repr__"]) for kind in set(map(type, items)))):
            raise UnknownHook
        # The order of a set differs between processes.
        return sorted(map(repr, items))


def _fingerprint(value: object, announce: Callable[[object], None] = lambda _: None, runs_unknown_code: bool = True) -> str:
    digest = hashlib.sha256()
    file: Any = types.SimpleNamespace(write=digest.update)
    pickler = _Fingerprinter(file)
    pickler.announce, pickler.runs_unknown_code = announce, runs_unknown_code
    # Without the memo, the result does not depend on which strings are interned.
    pickler.fast = True
    try:
        pickler.dump(value)
    except MemoryError:
        raise
    except Exception:
        return type(value).__name__
    return digest.hexdigest()
