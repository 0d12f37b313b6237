"""Unpickles the variables of a snapshot."""

import io
import pickle
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from . import arrays, imported, memory, settings
from .origins import UsersCode
from .records import LOW_MEMORY, Chunk, Snapshot, describe
from .store import Store
from .streams import CHUNK_BYTES, INLINE_BYTES, ChunkReader

# Loading leaves this much memory to the container's other kernels.
SPARE_BYTES = 128 << 20
FUNCTION_MAKERS = (("regent_checkpoint.definitions", "make_function"), ("cloudpickle.cloudpickle", "_make_function"))


def _require_memory(size: int) -> None:
    if size > INLINE_BYTES and size > memory.available_bytes() - SPARE_BYTES:
        raise MemoryError(LOW_MEMORY)


class Loader:
    def __init__(self, store: Store, snapshot: Snapshot, guard: Callable[[str], AbstractContextManager]) -> None:
        """`guard` encloses the unpickling of each variable, which can run any code."""
        self.snapshot = snapshot
        # If set, a variable that holds the notebook's code raises UsersCode, because loading it may call that code.
        self.refuses_code = False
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
            _require_memory(entry.size)
            streams = [io.BufferedReader(ChunkReader(chunks, self._read_chunk)) for chunks in (entry.pickle, entry.arrays)]
            unpickler = _Unpickler(streams[0], streams[1], self._loaded, self._other_python, self.refuses_code)
            with self._guard(name):
                self._loaded[name] = (unpickler.load(), unpickler.load())
        return self._loaded[name][0]

    def _read_chunk(self, chunk: Chunk) -> bytes:
        """Objects can be much larger than their pickle, and other kernels may be loading too."""
        if isinstance(chunk, str):
            _require_memory(CHUNK_BYTES)
        return self._store.read_chunk(chunk)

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
        refuses_code: bool,
    ) -> None:
        super().__init__(stream)
        self._array_stream = array_stream
        self._loaded = loaded
        self._other_python = other_python
        self._refuses_code = refuses_code
        self._pandas_names = arrays.PandasNames()

    def load(self) -> Any:
        try:
            return super().load()
        except Exception as error:
            if self._other_python and not isinstance(error, pickle.UnpicklingError | MemoryError):
                raise pickle.UnpicklingError(f"it was saved by {self._other_python}: {describe(error)}") from error
            raise

    def persistent_load(self, pid: Any) -> object:
        match pid:
            case ("shared", name, index):
                return self._loaded[name][1][index]
            case ("imported", module, name, fingerprint):
                return imported.resolve(module, name, fingerprint)
            case ("copy", container):
                return container
        return self._array_stream

    def find_class(self, module_name: str, global_name: str, /) -> Any:
        if module_name == "__main__":
            raise pickle.UnpicklingError(f"{global_name} can only be pickled by name")
        if self._refuses_code and (module_name, global_name) in FUNCTION_MAKERS:
            raise UsersCode
        # cloudpickle does not check the version of bytecode, and the wrong version can crash the kernel.
        if self._other_python and (module_name, global_name) == ("cloudpickle.cloudpickle", "_make_function"):
            raise pickle.UnpicklingError(f"it was compiled for {self._other_python}")
        if module_name.partition(".")[0] == "pandas":
            return self._pandas_names.find(module_name, global_name, super().find_class)
        return super().find_class(module_name, global_name)
