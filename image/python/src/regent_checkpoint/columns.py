"""Saves large Polars data in slices. Its own pickle copies a whole frame twice, while a cell would wait."""

import functools
import io
import pickle
import sys
from importlib import import_module
from typing import Any

from .arrays import make_array
from .drafts import Recording
from .headroom import Headroom
from .streams import CHUNK_BYTES, ChunkWriter

NUMPY_TYPES = {"Float32", "Float64", "Datetime", "Duration", *(f"{kind}{bits}" for kind in ("Int", "UInt") for bits in (8, 16, 32, 64))}


def reduce_polars(value: Any, stream: Recording, headroom: Headroom) -> Any:
    polars = sys.modules["polars"]
    is_frame = type(value) is polars.DataFrame
    if not (is_frame or type(value) is polars.Series) or (size := value.estimated_size()) <= CHUNK_BYTES:
        return NotImplemented
    headroom.account(value, size)
    # These share the data, which Polars copies before it changes the original.
    columns = value.get_columns() if is_frame else [value.clone()]
    for column in columns:
        if views := _numpy_views(column):
            stream.write(pickle.dumps((column.name, column.dtype, len(column), views[0].dtype)))
            for view in views:
                stream.write(view)
        else:
            stream.write_later(functools.partial(_write_column, column), column.estimated_size())
    return (make_frame, (stream, len(columns))) if is_frame else (make_column, (stream,))


def _numpy_views(column: Any) -> list[Any]:
    """Numbers may share their memory with a NumPy array that a later cell changes, so they are saved as buffers."""
    if "numpy" in sys.modules and not column.null_count() and column.dtype.base_type().__name__ in NUMPY_TYPES:
        # to_physical() would take a name such as ^a$ for a pattern.
        return [chunk.to_numpy() for chunk in column.alias("").to_physical().get_chunks()]
    return []


def _write_column(column: Any, stream: ChunkWriter) -> None:
    rows = max(1, len(column) * CHUNK_BYTES // max(1, column.estimated_size()))
    starts = range(0, len(column), rows)
    pickle.dump(len(starts), stream)
    for start in starts:
        pickle.dump(column.slice(start, rows), stream)
    if len(starts) > 1:
        # The chunks of the next column then do not depend on this one.
        stream.flush()


def make_column(stream: io.BufferedReader) -> Any:
    polars, header = import_module("polars"), pickle.load(stream)
    if isinstance(header, int):
        return polars.concat([pickle.load(stream) for _ in range(header)], rechunk=False)
    name, dtype, length, item = header
    return polars.Series(name, make_array(stream, (length,), (item.itemsize,), item, True)).cast(dtype)


def make_frame(stream: io.BufferedReader, width: int) -> Any:
    columns = [make_column(stream) for _ in range(width)]
    return import_module("polars").DataFrame({column.name: column for column in columns})
