"""
Finds out from a notebook's syntax whether its cells read a variable before they replace it. Nothing is evaluated.

A read that only some path makes counts. A replacement counts only if every path makes it.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Literal

from .declarations import UNPARSABLE, parse_cell

type Use = Literal["read", "replaced"] | None

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
# After one of these, any string may name a variable.
NAMESPACES = {"globals", "locals", "vars", "dir", "user_ns"}
# The strings in a statement with one of these are code. IPython turns magics and shell commands into calls of `get_ipython`.
INTERPRETERS = {"eval", "exec", "get_ipython"}
# The body of any other cell magic is not the notebook's Python.
PYTHON_MAGICS = re.compile(r"\A(\s*%%(time|capture|prun)\b.*\n)+")
SCRIPT = re.compile(r"""'([^']+)'|"([^"]+)"|([^\s'"]+)""")
MAX_SCRIPT_BYTES = 32 << 20


def _statements(source: str) -> list[ast.stmt]:
    return parse_cell(PYTHON_MAGICS.sub("", source)).body


def _strings(node: ast.AST) -> list[str]:
    return [each.value for each in ast.walk(node) if isinstance(each, ast.Constant) and isinstance(each.value, str)]


def _identifiers(node: ast.AST) -> set[str]:
    return {each.id if isinstance(each, ast.Name) else each.attr for each in ast.walk(node) if isinstance(each, ast.Name | ast.Attribute)}


def _stored(nodes: Iterable[ast.AST]) -> set[str]:
    return {each.id for node in nodes for each in ast.walk(node) if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)}


def _loaded(node: ast.AST) -> set[str]:
    """Returns the global names that a node reads."""
    if isinstance(node, ast.Name):
        return {node.id} if isinstance(node.ctx, ast.Load) else set()
    names = {name for child in ast.iter_child_nodes(node) for name in _loaded(child)}
    if isinstance(node, ast.AugAssign):
        return names | _stored([node.target])
    if isinstance(node, COMPREHENSIONS):
        return names - _stored(each.target for each in node.generators) | _loaded(node.generators[0].iter)
    if isinstance(node, FUNCTIONS):
        statements = [] if isinstance(node, ast.Lambda) else node.body
        local = {each.arg for each in ast.walk(node.args) if isinstance(each, ast.arg)}.union(*map(_bound, statements))
        shared = {name for each in ast.walk(node) if isinstance(each, ast.Global) for name in each.names}
        return names - (local - shared) | _loaded(node.args)
    return names


def _bound(node: ast.AST) -> set[str]:
    """Returns the names that a statement always binds before its body."""
    match node:
        case ast.Assign(targets):
            return _stored(targets)
        case ast.AnnAssign(target, value=ast.expr()) | ast.For(target):
            return _stored([target])
        case ast.With(items):
            return _stored(items)
        case ast.Import(names) | ast.ImportFrom(names=names):
            return {each.asname or each.name.partition(".")[0] for each in names}
    return {node.name} if isinstance(node, DEFINITIONS) else set()


def _scripts(node: ast.AST, folder: Path) -> Iterator[str]:
    """Yields the text of the files that a statement may run in the notebook's namespace, with `%run` or `exec`."""
    strings = _strings(node)
    if "exec" in _identifiers(node) or strings[:1] == ["run"]:
        for name in strings + ["".join(parts) for text in strings for parts in SCRIPT.findall(text)]:
            for path in (folder / name, folder / f"{name}.py"):
                with suppress(OSError, ValueError):
                    if path.is_file() and path.stat().st_size <= MAX_SCRIPT_BYTES:
                        # In a notebook's JSON, an escape sequence can directly precede a name.
                        yield re.sub(r"\\[nt]", " ", path.read_text(errors="replace"))


def is_loaded_in(source: str, name: str) -> bool:
    """Returns whether a cell reads the variable while it runs, as opposed to defining a function that reads it."""
    with suppress(*UNPARSABLE):
        return any(name in _loaded(node) for node in _statements(source) if not isinstance(node, DEFINITIONS))
    return False


class Variable:
    """Follows one variable through the cells that it is given, in their order."""

    def __init__(self, name: str, folder: Path) -> None:
        self._name = name
        self._folder = folder
        self._word = re.compile(rf"(?<!\w){name}(?!\w)")
        # The variable, and the functions that read it when they are called.
        self._readers = {name}
        self._has_namespace = False

    @property
    def is_read_by_function(self) -> bool:
        return len(self._readers) > 1

    def note_definitions(self, source: str) -> None:
        """Notes the functions and classes of a cell that runs before the variable is set."""
        with suppress(*UNPARSABLE):
            for node in _statements(source):
                if isinstance(node, DEFINITIONS) and self._is_read_in(node):
                    self._readers.add(node.name)

    def first_use(self, source: str) -> Use:
        try:
            return self._use_in(_statements(source))
        except UNPARSABLE:
            return "read" if self._word.search(source) else None

    def _use_in(self, statements: list[ast.stmt]) -> Use:
        for statement in statements:
            if use := self._use_of(statement):
                return use
        return None

    def _use_of(self, node: ast.stmt) -> Use:
        match node:
            case ast.If(head) | ast.For(iter=head) | ast.While(head):
                heads, branches = [head], [node.body, node.orelse]
            case ast.With(items):
                may_end_early = any("suppress" in _identifiers(item) for item in items)
                heads, branches = items, [node.body, []] if may_end_early else [node.body]
            case ast.Try():
                heads, branches = [], [node.body + node.orelse + node.finalbody, *(each.body for each in node.handlers)]
            case ast.FunctionDef() | ast.AsyncFunctionDef():
                heads, branches = [node.args, *node.decorator_list], []
                if self._is_read_in(node):
                    self._readers.add(node.name)
                    if node.decorator_list:
                        return "read"
            case _:
                heads, branches = [node], []
        if any(map(self._is_read_in, heads)):
            return "read"
        if self._name in _bound(node):
            return "replaced"
        uses = {self._use_in(branch) for branch in branches}
        return "read" if "read" in uses else "replaced" if uses == {"replaced"} else None

    def _is_read_in(self, node: ast.AST) -> bool:
        identifiers, strings = _identifiers(node), _strings(node)
        self._has_namespace |= bool(identifiers & NAMESPACES)
        is_code = self._has_namespace or bool(identifiers & INTERPRETERS)
        # In a query of pandas, `@` marks a variable.
        texts = strings if is_code else re.findall(r"@\w+", " ".join(strings))
        return bool(self._readers & _loaded(node)) or any(map(self._word.search, [*texts, *_scripts(node, self._folder)]))
