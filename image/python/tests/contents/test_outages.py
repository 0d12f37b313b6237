"""Fails each lookup of a file in turn during an operation, and prints the files that were replaced."""

import asyncio
import errno
import itertools
import json
import os
from pathlib import Path
from unittest.mock import patch

from regent_jupyter.contents.manager import AtomicContentsManager
from tornado.web import HTTPError

manager = AtomicContentsManager(root_dir="/shared")


async def checkpoint_once():
    """As Jupyter's handler does at each save."""
    if not await manager.list_checkpoints("a.txt"):
        await manager.create_checkpoint("a.txt")


OPERATIONS = {
    "untitled.txt": lambda: manager.new_untitled(type="file", ext=".txt"),
    "a-Copy1.txt": lambda: manager.copy("a.txt"),
    ".ipynb_checkpoints/a-checkpoint.txt": checkpoint_once,
    "b.txt": lambda: manager.rename("a.txt", "b.txt"),
}


def run_failing(operation, victim, k):
    """False if the operation has fewer lookups."""
    lookups = []

    def failing(real):
        def call(path, **options):
            if str(path) == victim:
                lookups.append(path)
                if len(lookups) == k:
                    raise OSError(errno.ENOTCONN, "injected")
            return real(path, **options)

        return call

    with patch("os.stat", failing(os.stat)), patch("os.lstat", failing(os.lstat)):
        try:
            asyncio.run(operation())
        except Exception as error:
            is_conflict = isinstance(error, HTTPError) and error.status_code == 409 and victim == "/shared/b.txt"
            if len(lookups) < k and not is_conflict:
                raise
    assert lookups, victim
    return len(lookups) >= k


replaced = []
for name, operation in OPERATIONS.items():
    victim = Path("/shared", name)
    for k in itertools.count(1):
        Path("/shared/a.txt").write_text("source")
        victim.write_text("work")
        has_failed = run_failing(operation, str(victim), k)
        if victim.read_text() != "work":
            replaced.append(name)
        if not has_failed:
            break
print(json.dumps(replaced))
