"""Reads the names and types of parameters from a cell's syntax. Nothing in the cell is evaluated."""

import ast
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass

from .values import KINDS, expectation_of, kind_named, source_of

UNPARSABLE = (SyntaxError, ValueError, RecursionError, MemoryError)


@dataclass
class Declaration:
    # The source of the default.
    default: str = ""
    # The kinds that the annotation allows.
    annotated: tuple[str, ...] = ()
    # The kinds that it allows for the items of a collection.
    items: tuple[str, ...] = ()
    # The sources of its values, if it allows only literals.
    choices: tuple[str, ...] = ()
    # The kind of the default, or None if only a run can tell.
    kind: str | None = "None"

    @property
    def kinds(self) -> tuple[str, ...]:
        """Returns the kinds that a value may have. A default such as `threshold = 1` does not rule out 0.5."""
        if self.annotated or self.kind is None or self.kind == "None":
            return self.annotated
        return ("int", "float") if self.kind == "int" else (self.kind,)

    @property
    def expected(self) -> str:
        return " or ".join(self.choices) or expectation_of(self.kinds) + (f" (each: {expectation_of(self.items)})" if self.items else "")

    def source_of(self, text: str) -> str | None:
        """Returns the source of the value, or None if the text does not fit."""
        if self.choices:
            return next((source for kind in self.kinds if (source := source_of(text, (kind,))) in self.choices), None)
        return source_of(text, self.kinds, self.items)

    def annotate(self, annotation: ast.expr) -> None:
        members = _members(annotation)
        kinds = tuple(dict.fromkeys(filter(None, map(_kind_allowed, members))))
        if set(kinds) <= {"None"}:
            return
        self.annotated = kinds
        items = [_kind_allowed(item) for member in members for each in _item_annotations(member) for item in _members(each)]
        self.items = tuple(dict.fromkeys(filter(None, items))) if all(items) else ()
        is_closed = all(isinstance(each, ast.Constant | ast.UnaryOp) for each in members)
        self.choices = tuple(map(ast.unparse, members)) if is_closed else ()


def _arguments(node: ast.expr) -> list[ast.expr]:
    return node.elts if isinstance(node, ast.Tuple) else [node]


def _members(node: ast.expr) -> list[ast.expr]:
    """Returns the alternatives of an annotation: types, and the values of literals."""
    match node:
        case ast.Constant(str(text)):
            with suppress(*UNPARSABLE):
                return _members(ast.parse(text.strip(), mode="eval").body)
            return []
        case ast.BinOp(left, ast.BitOr(), right):
            return _members(left) + _members(right)
        case ast.Subscript(ast.Name(name) | ast.Attribute(attr=name), inner):
            if name == "Literal":
                return _arguments(inner)
            if name == "Optional":
                return [*_members(inner), ast.Constant(None)]
            if name in ("Union", "Annotated", "Final"):
                return [member for each in _arguments(inner)[: None if name == "Union" else 1] for member in _members(each)]
    return [node]


def _kind_allowed(member: ast.expr) -> str | None:
    match member.value if isinstance(member, ast.Subscript) else member:
        case ast.Name(name) | ast.Attribute(attr=name):
            return kind_named(name)
    return _kind_of(member, {})


def _item_annotations(member: ast.expr) -> list[ast.expr]:
    arguments = _arguments(member.slice) if isinstance(member, ast.Subscript) else []
    return arguments[1:] if _kind_allowed(member) == "dict" else [each for each in arguments if ast.unparse(each) != "..."]


def _kind_of(node: ast.expr, known: dict[str, Declaration]) -> str | None:
    match node:
        case ast.Constant(value):
            return "None" if value is None else kind_named(type(value).__name__)
        case ast.JoinedStr():
            return "str"
        case ast.List() | ast.ListComp() | ast.Dict() | ast.DictComp() | ast.Set() | ast.SetComp() | ast.Tuple():
            return kind_named(type(node).__name__.removesuffix("Comp"))
        case ast.Name(name) if name in known:
            return known[name].kind
        case ast.Call(ast.Name(name)) if name in KINDS:
            return name
        case ast.UnaryOp(operator, operand):
            return "bool" if isinstance(operator, ast.Not) else _kind_of(operand, known)
        case ast.BinOp(left, operator, right):
            kinds = {_kind_of(left, known), _kind_of(right, known)}
            if kinds <= {"int", "float"}:
                return "float" if "float" in kinds or isinstance(operator, ast.Div) else "int"
            return next((kind for kind in ("str", "list", "tuple") if kinds <= {kind, "int"}), None)
    return None


def _bindings(target: ast.expr, value: ast.expr | None) -> Iterator[tuple[str, ast.expr | None]]:
    if isinstance(target, ast.Name):
        yield target.id, value
    elif isinstance(target, ast.Tuple | ast.List) and value is not None:
        items = value.elts if isinstance(value, ast.Tuple | ast.List) and len(value.elts) == len(target.elts) else None
        for index, each in enumerate(target.elts):
            yield from _bindings(each, items[index] if items else ast.Subscript(value, ast.Constant(index)))


def _assignments(parent: ast.AST) -> Iterator[ast.Assign | ast.AnnAssign]:
    for node in ast.iter_child_nodes(parent):
        if isinstance(node, ast.Assign | ast.AnnAssign):
            yield node
        elif not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef | ast.expr):
            yield from _assignments(node)


def parse_cell(source: str) -> ast.Module:
    with suppress(SyntaxError):
        return ast.parse(source, type_comments=True)
    # Importing IPython is slow, and few cells need it.
    from IPython.core.inputtransformer2 import TransformerManager

    python = TransformerManager().transform_cell(source)
    with suppress(SyntaxError):
        return ast.parse(python, type_comments=True)
    return ast.parse(python)


def declarations_in(source: str) -> dict[str, Declaration]:
    """Returns the global names that a cell assigns or annotates."""
    found: dict[str, Declaration] = {}
    with suppress(*UNPARSABLE):
        for node in _assignments(parse_cell(re.sub(r"\A(\s*%%.*\n)+", "", source))):
            is_plain = isinstance(node, ast.Assign)
            annotation = ast.Constant(node.type_comment) if is_plain else node.annotation
            for name, value in (pair for target in (node.targets if is_plain else [node.target]) for pair in _bindings(target, node.value)):
                declared = found.setdefault(name, Declaration())
                declared.annotate(annotation)
                if value is not None:
                    kind = _kind_of(value, found)
                    declared.kind = kind if declared.kind in ("None", kind) else None
                    declared.default = ast.unparse(value)
    return found
