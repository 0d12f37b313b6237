"""
Pickles each variable separately, so that one failure does not affect the others.

An object that several variables share is stored with the first of them. Each pickle is followed by the list of its mutable objects, and
later pickles refer to these by variable and index.
"""

import enum
import functools
import gc
import io
import logging
import pickle
import sys
import types
import weakref
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

import cloudpickle
from comm.base_comm import BaseComm
from IPython.core.getipython import get_ipython

from . import arrays, definitions, imported, settings, upstream
from .namespace import ATOMS, is_imported_module, names_in_code
from .records import CLOSED_FILE, EVERYTHING, Entry, Snapshot, describe
from .store import Store
from .streams import ChunkReader, ChunkWriter

IMMUTABLE = ATOMS | {tuple, frozenset, range, slice, types.CodeType, types.BuiltinFunctionType}
CACHED_FUNCTION = type(functools.cache(len))
DEFINITIONS = (type, types.FunctionType, CACHED_FUNCTION)
DICTIONARY_VIEWS = (type({}.keys()), type({}.values()), type({}.items()))
# These can be pickled, but the result would be detached from what they stand for.
PROCESS_BOUND = (memoryview, weakref.finalize, BaseComm)
PROCESS_BOUND_MODULES = ("multiprocessing.connection", "multiprocessing.managers", "multiprocessing.shared_memory")
LIBRARY_VALUE_MODULES = ("numpy.dtypes", "datetime", "zoneinfo", "re", "decimal")


class Saver:
    def __init__(self, variables: dict[str, object], write_chunks: Callable[[list[memoryview]], list[str]]) -> None:
        self.named = {id(value) for value in variables.values()}
        self.imported = imported.ImportedObjects(variables)
        self.locations: dict[int, tuple[str, int]] = {}
        # Attributes of library classes, which would otherwise link unrelated variables.
        self.class_attributes: set[int] = set()
        self.seen_classes: set[type] = set()
        self._write_chunks = write_chunks
        # Keeps the ids in `locations` from being reused.
        self._saved: list[list[object]] = []

    def save(self, name: str, value: object) -> Entry:
        stream, array_stream = ChunkWriter(self._write_chunks), ChunkWriter(self._write_chunks)
        pickler = _Pickler(self, stream, array_stream)
        pickler.dump(value)
        objects = list(pickler.objects.values())
        pickler.dump(objects)
        size = stream.size + array_stream.size
        entry = Entry(stream.flush(), array_stream.flush(), size, pickler.needs, pickler.uses, pickler.is_volatile)
        self._saved.append(objects)
        self.locations.update((id(shared), (name, index)) for index, shared in enumerate(objects))
        return entry


class _Pickler(cloudpickle.Pickler):
    def __init__(self, saver: Saver, stream: ChunkWriter, array_stream: ChunkWriter) -> None:
        super().__init__(stream)
        self.objects: dict[int, object] = {}
        self.needs: set[str] = set()
        self.uses: set[str] = set()
        self.is_volatile = False
        self._saver = saver
        self._array_stream = array_stream

    def persistent_id(self, obj: object) -> tuple | None:
        saver, key = self._saver, id(obj)
        if (type(obj) in IMMUTABLE and key not in saver.named) or key in self.objects:
            return None
        if obj is self._array_stream:
            return ("arrays",)
        if location := saver.locations.get(key):
            self.needs.add(location[0])
            return "shared", *location
        if not issubclass(type(obj), logging.Logger) and (reference := saver.imported.reference(obj)):
            if reference[0] == "__main__":
                self.uses.add(EVERYTHING)
            return "imported", *reference
        if self._has_identity(obj):
            self.objects[key] = obj
        return None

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
        if isinstance(value, enum.EnumMeta):
            return definitions.with_member_attributes(value, super().reducer_override(value))
        if isinstance(value, type):
            return definitions.reduce_class(value)
        if not isinstance(value, types.FunctionType):
            return definitions.reduce_cached_function(value)
        if value.__globals__.get("__name__") == "__main__":
            self.uses |= names_in_code(value.__code__)
        return definitions.reduce_function(value)

    def _reduce_object(self, value: Any) -> Any:
        saver, kind = self._saver, type(value)
        module = str(kind.__module__)
        if kind not in saver.seen_classes:
            saver.seen_classes.add(kind)
            for cls in filter(definitions.is_importable, kind.__mro__):
                saver.class_attributes.update(map(id, vars(cls).values()))
        self.is_volatile |= module == "matplotlib.figure" or issubclass(kind, logging.Logger)
        if issubclass(kind, io.IOBase) and not issubclass(kind, io.StringIO | io.BytesIO):
            raise pickle.PicklingError(CLOSED_FILE if value.closed and len(self.objects) == 1 else "it holds a file")
        if issubclass(kind, PROCESS_BOUND) or module in PROCESS_BOUND_MODULES:
            raise pickle.PicklingError(f"cannot pickle '{kind.__name__}' object")
        if value is get_ipython():
            self.uses.add(EVERYTHING)
            return get_ipython, ()
        if kind is types.CellType:
            return definitions.reduce_cell(value)
        # Before Python 3.12 it holds a lock, which cannot be pickled.
        if kind is functools.cached_property and hasattr(value, "lock"):
            return kind, (value.func,), {name: item for name, item in vars(value).items() if name != "lock"}
        if kind is types.MappingProxyType:
            return kind, tuple(gc.get_referents(value))
        if issubclass(kind, DICTIONARY_VIEWS):
            return make_dictionary_view, (*gc.get_referents(value), kind.__name__.partition("_")[2])
        if issubclass(kind, logging.Logger):
            return *value.__reduce__(), {name: getattr(value, name) for name in ("level", "propagate", "disabled", "filters", "handlers")}
        if kind is arrays.Memory:
            return value.reduce(self._array_stream)
        if "numpy" in sys.modules and issubclass(kind, sys.modules["numpy"].ndarray):
            return arrays.reduce_array(value, self._array_stream, saver.named)
        if module.partition(".")[0] == "pandas":
            return arrays.reduce_pandas(value)
        if module.startswith("numpy.random"):
            # This object could be the global generator, if imported.py has not recognized that.
            upstream.require("NumPy random state")
        return NotImplemented if kind in self.dispatch_table else definitions.reduce_instance(value, saver.named)


def make_dictionary_view(dictionary: dict, method: str) -> object:
    return getattr(dictionary, method)()


class Loader:
    def __init__(self, store: Store, snapshot: Snapshot, guard: Callable[[str], AbstractContextManager]) -> None:
        """`guard` encloses the unpickling of each variable, which can run any code."""
        self.snapshot = snapshot
        self._store = store
        self._guard = guard
        self._other_python = settings.other_python(snapshot.head.settings)
        # The value and the mutable objects of each variable.
        self._loaded: dict[str, tuple[object, list[object]]] = {}

    def load(self, name: str) -> object:
        if name not in self._loaded:
            entry = self.snapshot.entries[name]
            for other in entry.needs:
                self.load(other)
            streams = [io.BufferedReader(ChunkReader(chunks, self._store.read_chunk)) for chunks in (entry.pickle, entry.arrays)]
            unpickler = _Unpickler(streams[0], streams[1], self._loaded, self._other_python)
            with self._guard(name):
                self._loaded[name] = (unpickler.load(), unpickler.load())
        return self._loaded[name][0]

    def retain(self, names: list[str]) -> None:
        """Releases everything that is not needed to load these variables."""
        needed = self.snapshot.with_dependencies(names)
        self.snapshot.entries = {name: entry for name, entry in self.snapshot.entries.items() if name in needed}
        self._loaded = {name: loaded for name, loaded in self._loaded.items() if name in needed}


class _Unpickler(pickle.Unpickler):
    def __init__(
        self,
        stream: io.BufferedIOBase,
        array_stream: io.BufferedIOBase,
        loaded: dict[str, tuple[object, list[object]]],
        other_python: str | None,
    ) -> None:
        super().__init__(stream)
        self._array_stream = array_stream
        self._loaded = loaded
        self._other_python = other_python
        self._pandas_names = arrays.PandasNames()

    def load(self) -> Any:
        try:
            return super().load()
        except Exception as error:
            if self._other_python and not isinstance(error, pickle.UnpicklingError):
                raise pickle.UnpicklingError(f"it was saved by {self._other_python}: {describe(error)}") from error
            raise

    def persistent_load(self, pid: Any) -> object:
        match pid:
            case ("shared", name, index):
                return self._loaded[name][1][index]
            case ("imported", module, name, fingerprint):
                return imported.resolve(module, name, fingerprint)
        return self._array_stream

    def find_class(self, module_name: str, global_name: str, /) -> Any:
        if module_name == "__main__":
            raise pickle.UnpicklingError(f"{global_name} can only be pickled by name")
        # cloudpickle does not check the version of bytecode, and the wrong version can crash the kernel.
        if self._other_python and (module_name, global_name) == ("cloudpickle.cloudpickle", "_make_function"):
            raise pickle.UnpicklingError(f"it was compiled for {self._other_python}")
        if module_name.partition(".")[0] == "pandas":
            return self._pandas_names.find(module_name, global_name, super().find_class)
        return super().find_class(module_name, global_name)
