"""
The process that trials.py starts. For each variable it prints the JSON line [name], and after loading it [name, failure or null].

It exits before any side effect that Python audits, and when memory runs low. That trial is inconclusive, and reports no failure. So is one
that needs a module of the user, whose import can have any effect.
"""

import gc
import json
import os
import sys
from contextlib import nullcontext, suppress
from importlib import import_module
from pathlib import Path
from typing import NoReturn

from . import memory
from .loading import Loader
from .origins import UsersCode, refusing_users_modules
from .records import describe, reachable
from .store import Store
from .threads import start_thread

GUARDED_EVENTS = ("os.", "shutil.", "socket.", "sqlite3.", "subprocess.")
HARMLESS_EVENTS = ("os.listdir", "os.scandir", "os.walk", "os.putenv", "os.unsetenv", "socket.gethostname", "socket.__new__")


def main(folder: str, kernel_id: str, names: list[str]) -> NoReturn:
    pipe, name, kernel_pid = os.dup(1), names[0], os.getppid()
    os.dup2(2, 1)
    os.nice(19)
    # The finalizer of a copy could delete what the original uses.
    gc.disable()

    def report(*line: str | None) -> None:
        os.write(pipe, json.dumps(line).encode() + b"\n")

    def give_up() -> NoReturn:
        try:
            report(name, None)
        finally:
            os._exit(0)

    def refuse_side_effects(event: str, arguments: tuple) -> None:
        is_write = event == "open" and arguments[2] & (os.O_ACCMODE | os.O_CREAT) and arguments[0] != os.devnull
        if is_write or (event.startswith(GUARDED_EVENTS) and event not in HARMLESS_EVENTS):
            give_up()

    def watch() -> None:
        memory.wait_until_low(memory.RESERVE_BYTES, lambda: os.getppid() != kernel_pid)
        give_up()

    start_thread("watch", watch)
    store = Store(Path(folder), kernel_id)
    loader = Loader(store, store.read_snapshot(), nullcontext)
    sys.addaudithook(refuse_side_effects)
    for name in names:
        report(name)
        failure = None
        with suppress(UsersCode), refusing_users_modules():
            failure = _load(loader, name)
        report(name, failure)
    os._exit(0)


def _load(loader: Loader, name: str) -> str | None:
    snapshot, namespace = loader.snapshot, vars(sys.modules["__main__"])
    used = reachable([name], {other: entry.needs | entry.uses for other, entry in snapshot.entries.items()})
    namespace.update(snapshot.head.constants)
    for alias in used & snapshot.head.modules.keys():
        with suppress(Exception):
            namespace[alias] = import_module(snapshot.head.modules[alias])
    try:
        namespace[name] = loader.load(name)
    except BaseException as error:
        # A restore would also have the other variables, and the submodules that the notebook has imported.
        lacks_context = isinstance(error, NameError | UsersCode) or (isinstance(error, AttributeError) and str(error).startswith("module "))
        return None if lacks_context or name not in snapshot.entries else describe(error)
    return None
