"""
Pickles each variable separately, so that one failure does not affect the others.

An object that several variables share is stored with the first of them. Each pickle is followed by the list of its mutable objects, and
later pickles refer to these by variable and index.
"""

import array
import builtins
import collections
import copyreg
import enum
import functools
import gc
import io
import logging
import math
import pickle
import sys
import types
import weakref
from typing import Any

import cloudpickle
from comm.base_comm import BaseComm
from IPython.core.getipython import get_ipython

from . import arrays, columns, definitions, imported, upstream
from .drafts import COPY_BYTES, Draft
from .headroom import ACCOUNTED_BYTES, COPIES, SMALL_BYTES, package_of
from .hooks import PICKLE_HOOKS, Hooks, UnknownHook, has_known_methods
from .namespace import ATOMS, is_imported_module, names_in_code
from .origins import is_users_module
from .records import CLOSED_FILE, EVERYTHING
from .task import Stage, Task

IMMUTABLE = ATOMS | {tuple, frozenset, range, slice, types.CodeType, types.BuiltinFunctionType}
CACHED_FUNCTION = type(functools.cache(len))
DEFINITIONS = (type, types.FunctionType, CACHED_FUNCTION)
# Python 3.15 adds these.
LAZY_IMPORT, SENTINEL = getattr(types, "LazyImportType", None), getattr(builtins, "sentinel", None)
DICTIONARY_VIEWS = (type({}.keys()), type({}.values()), type({}.items()))
# These can be pickled, but the result would be detached from what they stand for.
PROCESS_BOUND = (memoryview, weakref.finalize, *weakref.ProxyTypes, super, BaseComm)
PROCESS_BOUND_MODULES = ("multiprocessing.connection", "multiprocessing.managers", "multiprocessing.shared_memory")
LIBRARY_VALUE_MODULES = ("numpy.dtypes", "datetime", "zoneinfo", "re", "decimal")
# Their pickles hand out large buffers without copying them, except as _copied_bytes() says.
KNOWN_PACKAGES = (sys.stdlib_module_names - {"__main__"}) | {"numpy", "pandas", "pyarrow"}


class Saver:
    def __init__(self, variables: dict[str, object], runs_unknown_code: bool) -> None:
        self.runs_unknown_code, self.hooks = runs_unknown_code, Hooks()
        self.named = {id(value) for value in variables.values()}
        self.imported = imported.ImportedObjects(variables, is_thorough=runs_unknown_code)
        self.locations: dict[int, tuple[str, int]] = {}
        # Attributes of library classes, which would otherwise link unrelated variables.
        self.class_attributes: set[int] = set()
        self.has_custom_code: dict[type, bool] = {}
        # Keeps the ids in `locations` from being reused.
        self._saved: list[list[object]] = []

    def dump(self, value: object, draft: Draft, task: Task, copies_containers: bool) -> list[object]:
        """Fills the draft, and returns the value's mutable objects. Several threads may call this at once."""
        pickler = (_CopyingPickler if copies_containers else _Pickler)(self, draft, task)
        pickler.dump(value)
        objects = list(pickler.objects.values())
        pickler.dump(objects)
        draft.pickle.close()
        draft.arrays.close()
        return objects

    def register(self, name: str, objects: list[object]) -> bool:
        """Returns False if another variable has meanwhile stored one of the objects, so that this one must be pickled again."""
        if not self.locations.keys().isdisjoint(map(id, objects)):
            return False
        self._saved.append(objects)
        self.locations.update((id(shared), (name, index)) for index, shared in enumerate(objects))
        return True

    def close(self) -> None:
        self.locations, self.has_custom_code, self._saved, self.hooks = {}, {}, [], Hooks()


class _Pickler(cloudpickle.Pickler):
    # A callback may resize a bytearray, which fails while a draft refers to it. So bytearrays are copied, up to this total.
    copy_budget_bytes: float = COPY_BYTES

    def __init__(self, saver: Saver, draft: Draft, task: Task) -> None:
        super().__init__(draft.pickle)
        self.objects: dict[int, object] = {}
        self._saver, self._draft, self._task = saver, draft, task
        self._seen_classes: set[type] = set()
        # The copy of a bytearray, by the ids of both.
        self._buffers: dict[int, bytearray] = {}

    def persistent_id(self, obj: Any) -> tuple | None:
        saver, key, kind = self._saver, id(obj), type(obj)
        if kind is str and len(obj) > ACCOUNTED_BYTES:
            self._task.headroom.account(obj, len(obj))
            # The pickler copies the text, after caching its UTF-8 form.
            self._task.allocate(len(obj) if obj.isascii() else 2 * COPIES * sys.getsizeof(obj))
        elif kind is bytearray and key in self._buffers:
            return None if obj is self._buffers[key] else ("copy", self._buffers[key])
        elif kind is bytearray or kind is pickle.PickleBuffer or (kind is bytes and self._task.stage is Stage.PLAIN):
            self._task.headroom.account(obj, memoryview(obj).nbytes)
        if (kind in IMMUTABLE and key not in saver.named) or key in self.objects:
            return None
        if obj is self._draft.arrays:
            return ("arrays",)
        if location := saver.locations.get(key):
            self._draft.needs.add(location[0])
            return "shared", *location
        if not issubclass(kind, logging.Logger) and (reference := saver.imported.reference(obj, self._admit, saver.runs_unknown_code)):
            if reference[0] == "__main__":
                self._draft.uses.add(EVERYTHING)
            self._draft.is_volatile |= is_users_module(reference[0])
            self._note_unproven(reference[0], reference[1])
            return "imported", *reference
        if self._has_identity(obj):
            self.objects[key] = obj
            if kind is bytearray and ACCOUNTED_BYTES < len(obj) <= self.copy_budget_bytes and self._task.stage < Stage.ALONE:
                self._task.allocate(len(obj))
                copy = obj.copy()
                self.copy_budget_bytes -= len(copy)
                self._buffers[key] = self._buffers[id(copy)] = copy
                return "copy", copy
        return None

    def _note_unproven(self, module: str, name: str) -> None:
        if module.partition(".")[0] not in KNOWN_PACKAGES:
            self._draft.unproven.add(f"{module}.{name}")

    def _check_hooks(self, value: object) -> None:
        if not (issubclass(type(value), DEFINITIONS) or self._saver.hooks.are_harmless(value)):
            if not self._saver.runs_unknown_code:
                raise UnknownHook
            self._draft.is_volatile = True

    def _admit(self, value: object) -> None:
        self._check_hooks(value)
        self._announce(value)

    def _announce(self, value: Any) -> None:
        """Lets the task refuse an object before its own pickling code runs."""
        saver, kind = self._saver, type(value)
        if (is_custom := saver.has_custom_code.get(kind)) is None:
            is_custom = saver.has_custom_code[kind] = _has_custom_code(kind)
        if is_custom:
            self._task.enter(value)
        elif (size := _copied_bytes(value)) > SMALL_BYTES:
            self._task.allocate(size)

    def _has_identity(self, value: object) -> bool:
        kind = type(value)
        if issubclass(kind, DEFINITIONS):
            return not definitions.is_importable(value)
        if id(value) in self._saver.named:
            return not (kind is tuple and not value)
        return not (id(value) in self._saver.class_attributes or is_imported_module(value) or kind.__module__ in LIBRARY_VALUE_MODULES)

    def reducer_override(self, obj: Any) -> Any:
        is_definition = issubclass(type(obj), DEFINITIONS)
        reduced = self._reduce_definition(obj) if is_definition else self._reduce_object(obj)
        return super().reducer_override(obj) if reduced is NotImplemented else reduced

    def _reduce_definition(self, value: Any) -> Any:
        if definitions.is_importable(value):
            return NotImplemented
        if isinstance(value, type):
            if (reduced := definitions.reduce_class(value)) is NotImplemented:
                reduced = definitions.with_lazy_annotations(value, super().reducer_override(value))
            return definitions.with_member_attributes(value, reduced) if isinstance(value, enum.EnumMeta) else reduced
        if not isinstance(value, types.FunctionType):
            return definitions.reduce_cached_function(value)
        if value.__globals__.get("__name__") == "__main__":
            self._draft.uses |= names_in_code(value.__code__)
        reduced = definitions.reduce_function(value)
        return definitions.reduce_without_evaluation(value, super().reducer_override) if reduced is NotImplemented else reduced

    def _reduce_object(self, value: Any) -> Any:
        saver, kind = self._saver, type(value)
        module = str(kind.__module__)
        if kind is arrays.Memory:
            return value.reduce(self._draft.arrays, self._task)
        if kind not in self._seen_classes:
            self._seen_classes.add(kind)
            self._note_unproven(module, kind.__qualname__)
            for cls in filter(definitions.is_importable, kind.__mro__):
                saver.class_attributes.update(map(id, vars(cls).values()))
        self._draft.is_volatile |= module == "matplotlib.figure" or issubclass(kind, logging.Logger)
        if issubclass(kind, io.IOBase) and not issubclass(kind, io.StringIO | io.BytesIO):
            is_closed = len(self.objects) == 1 and has_known_methods(kind, ["closed", "__getattribute__"]) and value.closed
            raise pickle.PicklingError(CLOSED_FILE if is_closed else "it holds a file")
        if issubclass(kind, PROCESS_BOUND) or module in PROCESS_BOUND_MODULES:
            raise pickle.PicklingError(f"cannot pickle '{kind.__name__}' object")
        if value is get_ipython():
            self._draft.uses.add(EVERYTHING)
            return get_ipython, ()
        # `from getpass import getpass` imports one of its methods.
        if value is getattr(get_ipython(), "kernel", self):
            return getattr, (get_ipython(), "kernel")
        self._check_hooks(value)
        if kind is types.CellType:
            return definitions.reduce_cell(value)
        if (module, kind.__name__) == ("annotationlib", "ForwardRef"):
            return definitions.reduce_forward_reference(value)
        if kind is LAZY_IMPORT:
            return imported.reduce_lazy_import(value)
        if kind is SENTINEL and value.__module__ == "__main__":
            return definitions.reduce_sentinel(value)
        # Before Python 3.12 it holds a lock, which cannot be pickled.
        if kind is functools.cached_property and hasattr(value, "lock"):
            return kind, (value.func,), {name: item for name, item in vars(value).items() if name != "lock"}
        if kind is types.MappingProxyType:
            return kind, tuple(gc.get_referents(value))
        if issubclass(kind, DICTIONARY_VIEWS):
            return make_dictionary_view, (*gc.get_referents(value), kind.__name__.partition("_")[2])
        if issubclass(kind, logging.Logger):
            return *value.__reduce__(), {name: getattr(value, name) for name in ("level", "propagate", "disabled", "filters", "handlers")}
        return self._reduce_data(value, module)

    def _reduce_data(self, value: Any, module: str) -> Any:
        kind, package, stream = type(value), module.partition(".")[0], self._draft.arrays
        if "numpy" in sys.modules and issubclass(kind, sys.modules["numpy"].ndarray):
            reduced = arrays.reduce_array(value, stream, self._task)
        elif package == "pandas":
            reduced = arrays.reduce_pandas(value)
        elif package == "polars":
            reduced = columns.reduce_polars(value, stream, self._task.headroom)
        else:
            if module.startswith("numpy.random"):
                # This object could be the global generator, if imported.py has not recognized that.
                upstream.require("NumPy random state")
            if (module, kind.__name__) == ("matplotlib.cbook", "CallbackRegistry"):
                return definitions.reduce_callback_registry(value)
            self._announce(value)
            return NotImplemented if kind in self.dispatch_table else self._reduce_instance(value)
        if reduced is NotImplemented:
            self._announce(value)
        return reduced

    def _reduce_instance(self, value: Any) -> Any:
        reduced = definitions.reduce_instance(value, self._saver.named)
        has_getstate = isinstance(getattr(type(value), "__getstate__", None), types.FunctionType)
        return definitions.reduce_with_getstate(value) if reduced is NotImplemented and has_getstate else reduced


class _CopyingPickler(_Pickler):
    """Copies each container in one step, so that a thread of the notebook cannot change it during the iteration."""

    copy_budget_bytes = math.inf

    def __init__(self, saver: Saver, draft: Draft, task: Task) -> None:
        super().__init__(saver, draft, task)
        self._copies: dict[int, _Copy] = {}

    def persistent_id(self, obj: Any) -> tuple | None:
        if type(obj) is _Copy:
            return None
        # The pickler offers no other hook for these types.
        if (reference := super().persistent_id(obj)) is None and type(obj) in (dict, list, set):
            return "copy", self._copies.setdefault(id(obj), _Copy(obj))
        return reference

    def reducer_override(self, obj: Any) -> Any:
        if type(obj) is _Copy:
            return obj.reduce()
        reduced = super().reducer_override(obj)
        if not issubclass(type(obj), dict | collections.deque) or type(obj) in self.dispatch_table:
            return reduced
        if reduced is NotImplemented:
            reduced = obj.__reduce_ex__(pickle.HIGHEST_PROTOCOL)
        if isinstance(reduced, str):
            return reduced
        return *reduced[:3], *(None if items is None else iter(list(items)) for items in reduced[3:5]), *reduced[5:]


def make_dictionary_view(dictionary: dict, method: str) -> object:
    return getattr(dictionary, method)()


def make_container(kind: type, *arguments: object) -> object:
    return kind(*arguments)


class _Copy:
    """Stands for a container that another thread may change."""

    def __init__(self, container: dict | list | set) -> None:
        self._container = container

    def reduce(self) -> tuple:
        copy = self._container.copy()
        if isinstance(copy, dict):
            return make_container, (dict,), None, None, iter(copy.items())
        return (make_container, (list,), None, iter(copy)) if isinstance(copy, list) else (make_container, (set, tuple(copy)))


def _has_custom_code(kind: type) -> bool:
    """Whether pickling an instance runs code whose speed, memory use and safety are unknown."""
    owners = [cls for cls in kind.__mro__ if cls in copyreg.dispatch_table or not PICKLE_HOOKS.isdisjoint(vars(cls))]
    return any(package_of(cls) not in KNOWN_PACKAGES for cls in owners)


def _copied_bytes(value: Any) -> int:
    """The size of the copy that an object of a known package makes of itself."""
    kind = type(value)
    if issubclass(kind, array.array):
        return len(value) * value.itemsize
    if issubclass(kind, io.StringIO):
        return 4 * value.tell()
    is_array = "numpy" in sys.modules and issubclass(kind, sys.modules["numpy"].ndarray)
    return value.nbytes if is_array or kind.__name__ in ("ArrowExtensionArray", "ArrowStringArray") else 0
