"""Has small values loaded in another process, so that a requested save also names the ones that a restore would lose."""

import json
import os
import select
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from . import memory, startup
from .drafts import LARGE_BYTES, Draft
from .processes import kill, spawn_python
from .records import EVERYTHING, Entry, Snapshot
from .store import Store

TIMEOUT_S = 15
PROGRAM = """
import json, sys
order = json.loads(sys.argv.pop())
sys.path = order["path"]
from regent_checkpoint import startup
startup.IMAGE_PACKAGES = order["packages"]
startup.prepare_imports()
from regent_checkpoint.trial_load import main
main(order["folder"], order["kernel"], order["names"])
"""


@dataclass
class _Result:
    entries: dict[str, Entry]
    failure: str | None


def _entries(snapshot: Snapshot, name: str) -> dict[str, Entry]:
    return {other: snapshot.entries[other] for other in snapshot.with_dependencies([name])}


class Trials:
    def __init__(self, store: Store) -> None:
        self._store = store
        self._results: dict[str, _Result] = {}

    def forget(self, names: set[str]) -> None:
        for name in names:
            self._results.pop(name, None)

    def failures(self, snapshot: Snapshot) -> dict[str, str]:
        """A value stays unloadable until it or something that it needs has changed."""
        return {
            name: f"it cannot be loaded: {result.failure}"
            for name, result in list(self._results.items())
            if result.failure and name in snapshot.entries and result.entries == _entries(snapshot, name)
        }

    def run(self, snapshot: Snapshot, drafts: dict[str, Draft], is_cancelled: Callable[[], bool]) -> None:
        self._results = {}
        pending: dict[str, _Result] = {}
        for name in filter(drafts.__contains__, snapshot.entries):
            entries = _entries(snapshot, name)
            is_unproven = any(drafts[other].unproven for other in entries.keys() & drafts.keys())
            needs_kernel = any(EVERYTHING in entry.uses for entry in entries.values())
            if is_unproven and not needs_kernel and sum(entry.size for entry in entries.values()) <= LARGE_BYTES:
                pending[name] = _Result(entries, None)
        deadline = time.monotonic() + TIMEOUT_S

        def should_stop() -> bool:
            return is_cancelled() or time.monotonic() > deadline

        with suppress(OSError, ValueError):
            while pending and not should_stop() and memory.available_bytes() >= 2 * memory.RESERVE_BYTES:
                # Without an answer, the first variable is inconclusive, and must not hold up the others.
                for name, failure in (self._load(list(pending), should_stop) or {next(iter(pending)): None}).items():
                    result = self._results[name] = pending.pop(name)
                    result.failure = failure

    def _load(self, names: list[str], should_stop: Callable[[], bool]) -> dict[str, str | None]:
        """Returns the failure, or None, for the variables that the process has reached."""
        store, path = self._store, list(map(str, sys.path))
        order = {"path": path, "packages": startup.IMAGE_PACKAGES, "folder": str(store.folder), "kernel": store.kernel_id, "names": names}
        reader, writer = os.pipe()
        with open(reader, "rb", buffering=0) as pipe:
            try:
                pid = spawn_python(["-IB", "-c", PROGRAM, json.dumps(order)], stdout=writer)
            finally:
                os.close(writer)
            poller, output, has_exited = select.poll(), b"", False
            poller.register(pipe, select.POLLIN)
            try:
                while not has_exited and not should_stop():
                    if poller.poll(1000 * memory.POLL_S):
                        data = pipe.read(1 << 16)
                        output, has_exited = output + data, not data
            finally:
                kill(pid)
        lines = [json.loads(line) for line in output.splitlines()]
        results = {line[0]: line[1] for line in lines if len(line) == 2}
        if has_exited and lines and len(lines[-1]) == 1:
            results[lines[-1][0]] = "loading it crashes the process"
        return results
