"""user.py SHARE: a user's program on one host. Each line of input is a call as a JSON array, and each line of output is its result."""

import fcntl
import json
import os
import sqlite3
import sys
import time
from contextlib import suppress
from typing import Any

handles: dict[str, Any] = {}


def sql(path: str, *statements: str) -> int:
    """Runs statements on a connection that stays open. Returns the first value that they select, or 0."""
    if path not in handles:
        handles[path] = sqlite3.connect(path, timeout=1, isolation_level=None)
    rows = [row for statement in statements for row in handles[path].execute(statement)]
    return rows[0][0] if rows else 0


def counter(path: str, value: int, ending: str) -> int:
    """Reads a counter under a lock, and sets it unless the value is 0. The ending is `fsync`, `close` or `unlock`."""
    if path not in handles:
        handles[path] = open(os.open(path, os.O_RDWR | os.O_CREAT), "r+b", 0)
    file = handles[path].fileno()
    fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    os.fstat(file)
    seen = int(os.pread(file, 8, 0) or 0)
    if value:
        os.pwrite(file, b"%08d" % value, 0)
        if ending == "fsync":
            os.fsync(file)
    if ending == "close":
        close(path)
    else:
        fcntl.lockf(file, fcntl.LOCK_UN)
    return seen


def lock(path: str, operation: str) -> None:
    """Locks or unlocks a file, which stays open."""
    if path not in handles:
        handles[path] = open(path, "w+b", 0)
    fcntl.lockf(handles[path], getattr(fcntl, operation))


def overwrite_end(path: str, replica: str, text: str) -> None:
    """Waits until a heal has extended an empty replica. Then overwrites the end of the open file under a lock, and syncs it."""
    deadline = time.monotonic() + 100
    while not (size := os.path.getsize(replica)):
        if time.monotonic() > deadline:
            raise TimeoutError("no heal has started")
        time.sleep(0.005)
    lock(path, "LOCK_EX")
    os.pwrite(handles[path].fileno(), text.encode(), size - len(text))
    with open(replica, "rb") as copy:
        if any(os.pread(copy.fileno(), 100, size - 200)):
            raise ValueError("the heal has reached the end before the write")
    os.fsync(handles[path])


def close(path: str) -> None:
    if path in handles:
        handles.pop(path).close()


for line in sys.stdin:
    call, name, *arguments = json.loads(line)
    target = os.path.join(sys.argv[1], name)
    try:
        result = {"value": globals()[call](target, *arguments)}
    except (OSError, ValueError, sqlite3.Error) as error:
        result = {"error": str(error)}
        with suppress(OSError):
            close(target)
    print(json.dumps(result), flush=True)
