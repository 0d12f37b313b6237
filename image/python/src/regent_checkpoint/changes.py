"""
Finds the variables that code may have changed. A restore withholds them unless a later save has stored them, so this errs towards more.

Code reaches a variable by its name, through another variable (records.py follows those links), or because an earlier cell has handed it
to code that may have kept it. Such a variable is *exposed*: every cell counts as changing it, unless the cell is inert.
"""

import ast
import re
import sys
import types
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from . import namespace
from .hooks import is_known
from .inert import is_inert
from .origins import attributes_of
from .records import EVERYTHING, reachable

# Known packages that keep what they are given, and change or call it later.
KEEPERS = {
    *("sys", "gc", "ctypes", "inspect", "importlib", "runpy", "atexit", "signal", "logging", "warnings", "weakref", "contextvars"),
    *("threading", "_thread", "concurrent", "multiprocessing", "asyncio", "_asyncio", "unittest", "torch", "sqlalchemy"),
}
# These share memory with the arrays of other packages, which no pickle shows.
BORROWERS = {"polars", "pyarrow", "jax", "jaxlib", "PIL"}
IMPORT = re.compile(r"\b(?:from|import)\s+(\w+)")
# After these, variables may change between cells, or during any cell.
CALLBACKS = re.compile(
    r"\b(asyncio|tornado|signal\.signal|multiprocessing|os\.fork|mmap|builtins|events\.register|set_hook|for_type"
    r"|sys\.(std(out|err)\s*=|set(trace|profile)|\w+hook))"
)
REGISTRATION = re.compile(r"\bget_ipython\b|\bregister")
FINAL_SAVE = re.compile(r"((print|repr)\()*(regent|__import__\('regent'\))\.save\(\)\)*")
Links = Callable[[], Mapping[str, set[str]]]


class Cell(NamedTuple):
    source: str
    # None if it is not valid.
    tree: ast.Module | None
    names: set[str]

    @property
    def ends_with_save(self) -> bool:
        last = self.tree.body[-1] if self.tree and self.tree.body and "save" in self.source else None
        return isinstance(last, ast.Expr) and FINAL_SAVE.fullmatch(ast.unparse(last)) is not None

    def may_release(self, objects: list[str]) -> bool:
        """Whether it would notice that a save still refers to these variables."""
        nodes = ast.walk(self.tree) if self.tree else ()
        bound = {node.id for node in nodes if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load)}
        return not bound.isdisjoint(objects) or re.search(r"\b(del|x?del|reset|resize|getrefcount|gc)\b", self.source) is not None


def read_cell(shell: Any, source: str) -> Cell:
    return Cell(source, namespace.parse(shell, source), namespace.names_in_cell(source, shell.user_ns))


class Changes:
    def __init__(self, shell: Any) -> None:
        self.exposed: set[str] = set()
        # The names that code has used since the last head, or None if all of it was inert.
        self.used: set[str] | None = None
        self._shell = shell
        self._mentioned: set[str] = set()
        self._imported: set[str] = set()
        self._has_callbacks = self._has_registered = self._had_threads = self._had_background_code = False

    def note(self, cell: Cell) -> bool:
        """Precedes a cell. Returns whether it may change an object."""
        shell = self._shell
        self._mentioned |= cell.names
        self._imported.update(IMPORT.findall(cell.source))
        has_callbacks = CALLBACKS.search(cell.source) is not None
        self._has_callbacks |= has_callbacks
        self._has_registered |= has_callbacks or REGISTRATION.search(cell.source) is not None
        is_alone = not (self._has_callbacks or self._had_threads or self._had_background_code or shell.ast_transformers)
        if is_alone and cell.tree and is_inert(cell.tree, shell.user_ns):
            return False
        self.use(cell.names | ({EVERYTHING} if self._had_background_code else set()))
        return True

    def use(self, names: set[str]) -> None:
        self.used = (self.used or set()) | names

    def take(self, variables: dict[str, Any], objects: list[str], rebound: set[str], links: Links) -> set[str] | None:
        """Follows a cell. Returns the names that it has used, or None if it was inert."""
        names = reachable(self._mentioned | rebound, links())
        packages = {_package_of(variables[name]) for name in names & variables.keys()} | (self._imported & sys.modules.keys())
        shares_memory = packages & BORROWERS and len(packages & {*BORROWERS, "numpy", "pandas"}) > 1
        if self._has_registered or shares_memory or names & self.exposed or any(map(_may_keep, packages)):
            self.exposed |= names
        self.exposed = {name for name in objects if name in self.exposed or "." in name}
        used, self.used, self._mentioned, self._imported, self._has_registered = self.used, None, set(), set(), False
        if used is not None:
            self._had_threads, self._had_background_code = namespace.has_other_threads(), namespace.has_background_code()
        return used


def _may_keep(package: str) -> bool:
    return package in KEEPERS or not (is_known(package) or package == "__main__" or package.startswith("regent"))


def _package_of(value: Any) -> str:
    if type(value) is types.MethodType:
        value = value.__func__
    is_definition = issubclass(type(value), type | types.FunctionType | types.BuiltinFunctionType)
    module = attributes_of(value).get("__name__") or (value if is_definition else type(value)).__module__
    return str(module or "builtins").partition(".")[0]
