"""Keeps a large file from exhausting the memory that Jupyter shares with its kernels."""

import hashlib
import json
import os

from tornado.web import HTTPError

from regent_checkpoint.memory import available_bytes

from . import stream

SAMPLES = 16
SAMPLE_BYTES = 1 << 14
# Peak memory per byte of a file that is sent as base64.
BINARY_FACTOR = 7


def require_memory(name: str, size: int, factor: float = BINARY_FACTOR) -> None:
    """Raises HTTPError with status 413 unless `factor` times the size is free."""
    if size > stream.PIECE_BYTES and (needed := int(size * factor)) > (free := max(0, available_bytes())):
        reason = f"its {size >> 20} MiB need about {needed >> 20} MiB of memory, and {free >> 20} MiB are free"
        advice = 'Download it, read it in parts from a cell, shut down a kernel, or raise the setting "mem".'
        raise HTTPError(413, f'"{name}" is too large to open: {reason}. {advice}')


def require_memory_to_read(descriptor: int, name: str) -> None:
    if (size := os.fstat(descriptor).st_size) > stream.PIECE_BYTES:
        require_memory(name, size, _factor(descriptor, name, size))


def _factor(descriptor: int, name: str, size: int) -> float:
    """Estimates the peak memory per byte from samples. JSON needs six bytes for some characters, and Python up to four."""
    sample = b"".join(os.pread(descriptor, SAMPLE_BYTES, size * k // SAMPLES) for k in range(SAMPLES))
    text = sample.decode(errors="replace")
    # Each end of a sample can split a character.
    if not sample or text.count("\ufffd") > 4 * SAMPLES:
        return BINARY_FACTOR
    # Each line of a notebook becomes an object.
    objects = 60 * text.count("\n") if name.endswith(".ipynb") else 0
    return 1.5 + (text.__sizeof__() + objects + 2 * len(json.dumps(text))) / len(sample)


def hash_of_file(os_path: str, algorithm: str) -> str:
    with open(os_path, "rb") as file:
        return hashlib.file_digest(file, algorithm).hexdigest()
