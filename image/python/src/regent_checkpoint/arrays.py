"""Pickles NumPy arrays without copying them. Views stay views, and pandas objects that share memory still copy on write."""

import array
import io
import mmap
import pickle
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial
from importlib import import_module
from typing import Any, cast

from . import upstream
from .drafts import Recording
from .namespace import ATOMS
from .streams import ChunkWriter
from .task import Task

BATCH_ITEMS = 1 << 16
PANDAS_PUBLIC_MODULES = ("pandas", "pandas.arrays")
PANDAS_DATA_MODULES = ("pandas.arrays", "pandas.core.internals", "pandas._libs.internals")


@dataclass
class Memory:
    """The contents of an array that is not a view."""

    owner: Any

    def reduce(self, stream: Recording, task: Task) -> tuple:
        """Writes to `stream` in the order in which make_array() will read."""
        flat = _flatten(self.owner)
        layout = (self.owner.shape, self.owner.strides, self.owner.dtype, self.owner.flags.writeable)
        task.headroom.account(self.owner, flat.nbytes)
        if not flat.dtype.hasobject:
            stream.write(flat.view("u1"))
            return make_array, (stream, *layout)
        task.allocate(flat.nbytes)
        items = flat.tolist()
        if not ATOMS.issuperset(map(type, items)):
            return make_array, (None, *layout), items, None, None, set_items
        stream.write_later(partial(_write_atoms, items), flat.nbytes)
        return make_array, (stream, *layout)


def _write_atoms(items: list, stream: ChunkWriter) -> None:
    """Batches keep millions of strings out of the pickler's memo."""
    for start in range(0, len(items), BATCH_ITEMS):
        pickle.dump(items[start : start + BATCH_ITEMS], stream)


def reduce_array(value: Any, stream: Recording, task: Task) -> Any:
    """A view of another library's object, such as a tensor, becomes a copy."""
    numpy = sys.modules["numpy"]
    kind = type(value)
    owner, buffer = _find_owner(value)
    if isinstance(buffer, mmap.mmap):
        raise pickle.PicklingError("it is mapped from a file or shared memory")
    if not value.nbytes:
        return NotImplemented
    if isinstance(buffer, bytearray | array.array):
        owner = buffer
    elif not _is_supported(value, owner):
        return NotImplemented
    if owner is value and kind is numpy.ndarray:
        return Memory(value).reduce(stream, task)
    offset = value.ctypes.data - _flatten(owner).ctypes.data
    layout = (offset, value.shape, value.strides, value.dtype, value.flags.writeable)
    state = getattr(value, "__dict__", None)
    return make_view, (kind, Memory(value) if owner is value else owner, *layout), state, None, None, set_attributes


def _find_owner(value: Any) -> tuple[Any, object]:
    """The last array in the chain of bases, and the foreign object that holds its memory, if any."""
    owner, base = value, value.base
    while True:
        if isinstance(base, sys.modules["numpy"].ndarray):
            owner, base = base, base.base
        elif isinstance(base, memoryview):
            base = cast(Any, base.obj)
        elif base is not None and type(base) is _strided_base_type():
            upstream.require("strided views")
            base = base.base
        else:
            return owner, base


@cache
def _strided_base_type() -> type:
    """NumPy puts an object of this private class between an array and a view that as_strided() has made."""
    numpy = sys.modules["numpy"]
    return type(numpy.lib.stride_tricks.as_strided(numpy.zeros(1)).base)


def _is_supported(value: Any, owner: Any) -> bool:
    numpy = sys.modules["numpy"]
    for kind in (type(value), type(owner)):
        has_own_pickle = (kind.__reduce__, kind.__reduce_ex__) != (numpy.ndarray.__reduce__, numpy.ndarray.__reduce_ex__)
        if has_own_pickle and not kind.__module__.startswith("numpy."):
            return False
    axes = sorted(range(owner.ndim), key=lambda axis: -owner.strides[axis])
    return numpy.asarray(owner).transpose(axes).flags.c_contiguous and (not owner.dtype.hasobject or owner.dtype.kind == "O")


def _flatten(owner: Any) -> Any:
    """A one-dimensional view in memory order."""
    return import_module("numpy").asarray(owner).ravel("K")


def make_array(stream: io.BufferedReader | None, shape: tuple, strides: tuple, dtype: Any, is_writable: bool) -> Any:
    result = import_module("numpy").ndarray(shape, dtype, strides=strides)
    flat = _flatten(result)
    if stream and dtype.hasobject:
        start = 0
        while start < flat.size:
            batch = pickle.load(stream)
            flat[start : start + len(batch)] = batch
            start += len(batch)
    elif stream and stream.readinto(flat.view("u1")) != flat.nbytes:
        raise EOFError("the saved array is truncated")
    result.flags.writeable = is_writable
    return result


def set_items(owner: Any, items: list) -> None:
    is_writable, owner.flags.writeable = owner.flags.writeable, True
    flat = _flatten(owner)
    for index, item in enumerate(items):
        flat[index] = item
    owner.flags.writeable = is_writable


def make_view(kind: type, owner: Any, offset: int, shape: tuple, strides: tuple, dtype: Any, is_writable: bool) -> Any:
    numpy = import_module("numpy")
    flat = _flatten(owner)
    if dtype.hasobject:
        view = numpy.lib.stride_tricks.as_strided(flat[offset // dtype.itemsize :], shape, strides)
    else:
        view = numpy.ndarray(shape, dtype, flat.view("u1"), offset, strides)
    if view.flags.writeable != is_writable:
        view.flags.writeable = is_writable
    return view.view(type=kind)


def set_attributes(value: object, attributes: dict[str, object]) -> None:
    vars(value).update(attributes)


def reduce_pandas(value: Any) -> Any:
    """pandas' own pickles drop the record of which objects share memory. A write to one restored view would then change the others."""
    upstream.require("frames")
    internals = sys.modules["pandas._libs.internals"]
    kind = type(value)
    if kind is internals.BlockValuesRefs:
        return kind, ()
    if kind is internals.BlockPlacement:
        return kind, (value.indexer,)
    if isinstance(value, internals.Block):
        return kind, (value.values, value.mgr_locs, value.ndim, value.refs)
    if kind.__name__ == "BlockManager":
        # A thread that adds a column changes the list of axes in place.
        return kind, (value.blocks, list(value.axes))
    if kind.__name__ == "SingleBlockManager":
        return kind, (value.blocks[0], value.axes[0])
    if isinstance(value, sys.modules["pandas"].Index) and (references := vars(value).get("_references")):
        return *value.__reduce__()[:2], references, None, None, set_index_references
    return NotImplemented


def set_index_references(index: Any, references: Any) -> None:
    index._references = references
    references.add_index_reference(index)


class PandasNames:
    """
    Resolves the pandas names of one pickle, and refuses data that a newer pandas wrote. pandas 2 can load a frame of pandas 3, but it
    does not copy on write, so a change to one restored frame would change others.

    Checkpoints do not record the version. The names show it: pandas 3 pickles a class under its public module, and pandas 2 under the
    module that defines it.
    """

    def __init__(self) -> None:
        self._has_newer_name = False
        # A pickle that only refers to a class or a function works with any version.
        self._has_data = False

    def find(self, module: str, name: str, find_class: Callable[[str, str], Any]) -> Any:
        version = import_module("pandas").__version__
        try:
            found = find_class(module, name)
        except (AttributeError, ModuleNotFoundError):
            raise pickle.UnpicklingError(f"it was saved with another version of pandas; {version} has no {name}") from None
        self._has_newer_name |= module in PANDAS_PUBLIC_MODULES and isinstance(found, type) and found.__module__ != module
        self._has_data |= name.startswith("_") or module.startswith(PANDAS_DATA_MODULES)
        if self._has_data:
            upstream.require("frames")
            if self._has_newer_name:
                raise pickle.UnpicklingError(f"it was saved with a newer pandas than {version}")
        return found
