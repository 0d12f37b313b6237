"""Has small new values loaded in another process, so that the user hears of a broken one before it matters."""

import json
import os
import select
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from . import memory, startup
from .attempt import LARGE_BYTES
from .drafts import Draft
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
    unproven: set[str]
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

    def run(self, snapshot: Snapshot, drafts: dict[str, Draft], delay_s: float, is_superseded: Callable[[], bool]) -> None:
        """A trial imports libraries, so a value that has loaded is tried again only if it holds other classes."""
        pending: dict[str, _Result] = {}
        for name in filter(drafts.__contains__, snapshot.entries):
            entries, last = _entries(snapshot, name), self._results.get(name)
            unproven = {kind for other in entries.keys() & drafts.keys() for kind in drafts[other].unproven}
            is_known = last and (last.entries == entries if last.failure else unproven <= last.unproven)
            needs_kernel = any(EVERYTHING in entry.uses for entry in entries.values())
            if unproven and not is_known and not needs_kernel and sum(entry.size for entry in entries.values()) <= LARGE_BYTES:
                pending[name] = _Result(unproven, entries, None)
        start = time.monotonic() + delay_s
        with suppress(OSError, ValueError):
            while pending and not is_superseded() and time.monotonic() < start + TIMEOUT_S:
                if time.monotonic() < start:
                    time.sleep(memory.POLL_S)
                elif memory.available_bytes() < 2 * memory.RESERVE_BYTES:
                    return
                else:
                    failures = self._load(list(pending), lambda: is_superseded() or time.monotonic() > start + TIMEOUT_S)
                    # Without an answer, the first variable is inconclusive, and must not hold up the others.
                    for name, failure in (failures or ({} if is_superseded() else {next(iter(pending)): None})).items():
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
