"""
Runs one operation of the file workload in a container: file_operation.py DIRECTORY OPERATION. The operation and the result are JSON.
Exit status 0 acknowledges the operation. The source is sent with the command.
"""

import fcntl
import json
import os
import shutil
import sys
from pathlib import Path
from typing import Any

TRASH = Path("/shared/home/.local/share/Trash")


def read(name: str) -> str | None:
    try:
        descriptor = os.open(name, os.O_RDONLY)
    except FileNotFoundError:
        return None
    with open(descriptor, encoding="latin-1") as file:
        return file.read()


def write(name: str, mode: str, data: str) -> None:
    with open(name, mode) as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def increment(name: str) -> int:
    with open(os.open(name, os.O_RDWR | os.O_CREAT, 0o644), "r+b", buffering=0) as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        value = int(file.read() or b"0") + 1
        # A fixed width keeps the size constant. A size change would hide a stale cache.
        os.pwrite(file.fileno(), b"%012d" % value, 0)
        os.fsync(file.fileno())
        return value


def purge(directory: str) -> None:
    """Removes the directory, and the files that Jupyter moved from it to the trash."""
    shutil.rmtree(directory)
    for info in TRASH.glob("info/*.trashinfo"):
        if f"/{directory}/".encode() in info.read_bytes():
            (TRASH / "files" / info.stem).unlink(missing_ok=True)
            info.unlink()


def run(operation: dict[str, Any]) -> str | int | None:
    name = operation["file"]
    match operation["kind"]:
        case "read":
            return read(name)
        case "increment":
            return increment(name)
        case "mkdir":
            os.makedirs(name, exist_ok=True)
        case "purge":
            purge(name)
        case "overwrite":
            write(name, "w", operation["data"])
        case "append":
            write(name, "a", operation["data"])
        case "replace":
            write(f"{name}.tmp", "w", operation["data"])
            os.replace(f"{name}.tmp", name)
        case "truncate":
            os.truncate(name, operation["size"])
        case "rename":
            os.replace(name, operation["to"])
        case "delete":
            os.unlink(name)
        case kind:
            raise ValueError(f"unknown operation: {kind}")
    return None


if __name__ == "__main__":
    # This fails while the share is unmounted, so an outage is never mistaken for a missing file.
    os.chdir(sys.argv[1])
    print(json.dumps(run(json.loads(sys.argv[2]))))
