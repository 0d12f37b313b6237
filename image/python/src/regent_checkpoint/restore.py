"""Loads a checkpoint into a namespace, and accounts for every name that it leaves out."""

import pickle
import types
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from importlib import import_module
from typing import Any

from . import settings
from .loading import Loader
from .namespace import assign
from .origins import UsersCode, refusing_users_modules
from .records import EVERYTHING, EXCLUDED, HOOK, LOW_MEMORY, UNSAVED, Head, describe, outdated
from .store import Store

OUTDATED = "possibly changed after the last save"
WAITING = "it was still waiting for %recover"


class Restore:
    def __init__(self, store: Store, namespace: dict[str, Any]) -> None:
        self.head = Head()
        self.values: dict[str, object] = {}
        self.lost: dict[str, str] = {}
        # The lost variables that have a saved value.
        self.withheld: list[str] = []
        # The variables that wait for finish(), because loading them can run the user's code.
        self.pending: list[str] = []
        self._store = store
        self._namespace = namespace
        self._loader = Loader(store, store.read_snapshot(), self._crash_guard)

    def load(self) -> None:
        """Runs none of the user's code."""
        snapshot, head = self._loader.snapshot, self._store.read_head()
        if head is None:
            old, sequence = snapshot.head, snapshot.head.sequence + 1
            head = replace(old, sequence=sequence, constants={}, objects=[*old.constants, *old.objects], used={EVERYTHING: sequence})
            self.lost["the effects of later cells"] = "the record of the last cell is missing or corrupt"
        self.head = head = max(head, snapshot.head, key=lambda candidate: candidate.sequence)
        stale = outdated(snapshot, head) | snapshot.head.constants.keys() | snapshot.older.keys()
        snapshot.entries, snapshot.older = snapshot.entries | snapshot.older, {}
        saved = self._saved()
        for name in head.objects:
            if name in head.excluded:
                self.lost[name] = EXCLUDED
            elif name not in saved:
                self.lost[name] = snapshot.omitted.get(name, UNSAVED)
            elif name in stale:
                self.lost[name] = HOOK if snapshot.omitted.get(name) == HOOK else OUTDATED
        wanted = set(head.objects) - self.lost.keys()
        self._loader.refuses_code = True
        with refusing_users_modules():
            self._load([*head.modules, *(name for name in snapshot.entries if name in wanted)])
        self._loader.refuses_code = False
        self.lost |= head.unsaved
        self._carry_over_waiting()

    def _carry_over_waiting(self) -> None:
        """Keeps what an earlier restore had no memory for, unless the notebook has used that name since."""
        earlier, entries = self._store.read_snapshot("withheld"), self._loader.snapshot.entries
        taken = {*self.head.objects, *self.head.constants, *self.head.modules, *self._saved()}
        for name in [name for name, reason in earlier.omitted.items() if reason in (LOW_MEMORY, WAITING) and name not in taken]:
            needed = earlier.with_dependencies([name])
            if name in earlier.entries and taken.isdisjoint(needed):
                entries |= {each: earlier.entries[each] for each in needed}
                self.lost[name] = WAITING
            else:
                self.lost[name] = f"{WAITING}, and shared objects with another variable"

    def waits_despite(self, names: set[str]) -> bool:
        """Whether the user's code can stay unloaded during an editor's request that mentions these names."""
        return bool(self.pending) and names.isdisjoint([*self.pending, *self.values.keys() - self.head.modules.keys()])

    def finish(self) -> None:
        pending, self.pending = self.pending, []
        # An interrupt must not leave a variable unaccounted for.
        self.lost |= dict.fromkeys(pending, "loading it was interrupted")
        try:
            self._load(pending)
        finally:
            self.withheld = [name for name in self.lost if name in self._saved()]
            self._keep_withheld()

    def _saved(self) -> set[str]:
        return self._loader.snapshot.entries.keys() | self._loader.snapshot.head.constants.keys()

    def _load(self, names: list[str]) -> None:
        head = self.head
        objects = [name for name in names if name not in head.modules and name not in head.constants]
        settings.apply(head.settings, self._crash_guard)
        self._assign([name for name in names if name in head.modules], self._import)
        self._assign(head.constants, head.constants.get)
        self._assign(objects, self._loader.load)
        # Unpickling can run code that needs later variables, changes constants or draws random numbers.
        self._assign([name for name in objects if name in self.lost], self._loader.load)
        self._assign(head.constants, head.constants.get)
        self.lost |= settings.apply(head.settings, self._crash_guard)

    def _import(self, name: str) -> types.ModuleType:
        with self._crash_guard(name):
            return import_module(self.head.modules[name])

    def load_format_1(self) -> None:
        with self._store.head_path.open("rb") as file:
            header = pickle.load(file)
            self.head = Head(cell=header["cell"] or 0, is_enabled=True)
            for text in header["lost"]:
                name, _, reason = text.partition(" ")
                self.lost["all variables" if name == "any:" else name] = reason.removeprefix("(").removesuffix(")")
            self.lost["imports and names that start with _"] = "the previous release did not save them"
            try:
                with self._crash_guard(EVERYTHING):
                    values = _Format1Unpickler(file, self._namespace).load()
                self._assign(values, values.get)
            except Exception as error:
                self.lost["all variables"] = describe(error)

    def recover(self, names: list[str]) -> dict[str, str]:
        """Assigns the last saved values of withheld variables. Returns the reasons for failures."""
        constants = self._loader.snapshot.head.constants
        self._assign(names, lambda name: constants[name] if name in constants else self._loader.load(name))
        self.values.clear()
        self.withheld = [name for name in self.withheld if name in self.lost]
        self._keep_withheld()
        return {name: self.lost[name] for name in names if name in self.lost}

    def _keep_withheld(self) -> None:
        self._loader.retain(self.withheld)
        with suppress(OSError):
            reasons = {name: self.lost[name] for name in self.withheld}
            self._store.write_snapshot(replace(self._loader.snapshot, omitted=reasons), "withheld")

    def _assign(self, names: Iterable[str], load: Callable[[str], object]) -> None:
        for name in names:
            try:
                if name.partition(".")[0] in self.pending:
                    raise UsersCode
                value = load(name)
                assign(self._namespace, name, value)
            except UsersCode:
                self.pending += [name] if name not in self.pending else []
            except (Exception, SystemExit) as error:
                self.lost[name] = describe(error)
            else:
                self.values[name] = value
                self.lost.pop(name, None)

    @contextmanager
    def _crash_guard(self, name: str) -> Iterator[None]:
        """If loading a variable kills the kernel, the restarted kernel skips it."""
        marker = self._store.local_path("loading")
        crashed = marker.read_text() if marker.exists() else ""
        if name in crashed.splitlines():
            raise pickle.UnpicklingError("the kernel died while loading it")
        with suppress(OSError):
            marker.write_text(f"{crashed}{name}\n")
        try:
            yield
        finally:
            with suppress(OSError):
                marker.write_text(crashed)


class _Format1Unpickler(pickle.Unpickler):
    """Format 1 is one cloudpickle of all variables. Its functions are bound to the namespace instead of a copy of it."""

    def __init__(self, file: Any, namespace: dict[str, Any]) -> None:
        super().__init__(file)
        self._namespace = namespace

    def find_class(self, module_name: str, global_name: str, /) -> Any:
        if (module_name, global_name) == ("cloudpickle.cloudpickle", "_make_function"):
            return self._make_function
        return super().find_class(module_name, global_name)

    def _make_function(self, code: types.CodeType, scope: dict[str, Any], *arguments: Any) -> types.FunctionType:
        is_from_cell = scope.get("__name__") == "__main__" and "__file__" not in scope
        return types.FunctionType(code, self._namespace if is_from_cell else scope, *arguments)
