"""Proves from a cell's syntax and the present values that it changes no object. Such a cell neither needs a save nor disturbs one."""

import ast
import builtins
import sys
from collections import ChainMap
from typing import Any

from .namespace import ATOMS, is_constant

CONTAINERS = (list, tuple, dict, set, frozenset)
MOST_ITEMS = 2000
FUNCTIONS = ("print", "repr", "str", "type", "sum", "min", "max", "abs", "round")
TABLES = {"numpy": ("ndarray",), "pandas": ("DataFrame", "Series"), "polars": ("DataFrame", "Series")}
TABLE_ATTRIBUTES = {"shape", "size", "ndim", "dtype", "dtypes", "columns", "index", "schema", "iloc", "loc"}
TABLE_METHODS = {"head", "tail", "describe", "sum", "mean", "min", "max", "count"}
# Stands for a result that holds only built-in data or a table of it.
_PLAIN = object()


class _Unproven(Exception):
    pass


def is_inert(tree: ast.Module, namespace: dict[str, Any]) -> bool:
    scope = ChainMap({}, namespace, builtins.__dict__)
    try:
        for statement in tree.body:
            _run(statement, scope)
    except Exception:
        return False
    return True


def _require(condition: object) -> None:
    if not condition:
        raise _Unproven


def _run(statement: ast.stmt, scope: ChainMap) -> None:
    match statement:
        case ast.Pass():
            pass
        case ast.Expr(value):
            _plain(value, scope)
        case ast.Assign([ast.Name(name)], value):
            # Releasing an object can run its finalizer.
            _require(is_constant(scope.get(name)))
            scope[name] = _evaluate(value, scope)
        case ast.AugAssign(ast.Name(name), _, value):
            _require(is_constant(scope[name]))
            scope[name] = _plain(value, scope)
        case _:
            raise _Unproven


def _evaluate(node: ast.expr, scope: ChainMap) -> Any:
    match node:
        case ast.Constant(value):
            return value
        case ast.UnaryOp(ast.USub(), ast.Constant(int(number))):
            return -number
        case ast.Name(name):
            return scope[name]
        case ast.Slice():
            return slice(*(part and _evaluate(part, scope) for part in (node.lower, node.upper, node.step)))
        case ast.Subscript(owner, key):
            return _item(_evaluate(owner, scope), _evaluate(key, scope))
        case ast.Call(ast.Name("len"), [argument], []) if scope["len"] is len:
            value = _evaluate(argument, scope)
            _require(type(value) in CONTAINERS or _is_plain(value))
        case ast.Call(ast.Name(name), arguments, []) if name in FUNCTIONS and scope[name] is vars(builtins)[name]:
            for argument in arguments:
                _plain(argument, scope)
        case ast.Call(ast.Attribute(owner, name), arguments, []) if name in TABLE_METHODS:
            _require(all(isinstance(argument, ast.Constant) for argument in arguments))
            _plain(owner, scope)
        case ast.Attribute(owner, name) if name in TABLE_ATTRIBUTES:
            _plain(owner, scope)
        case ast.BinOp() | ast.UnaryOp() | ast.Compare() | ast.Tuple() | ast.JoinedStr() | ast.FormattedValue():
            for child in ast.iter_child_nodes(node):
                if isinstance(child, ast.expr):
                    _plain(child, scope)
        case _:
            raise _Unproven
    return _PLAIN


def _item(owner: Any, key: Any) -> Any:
    parts = (key.start, key.stop, key.step) if type(key) is slice else (key,)
    if type(owner) in CONTAINERS and all(map(is_constant, parts)):
        return owner[key]
    _require(_is_plain(owner) and all(map(_is_plain, parts)))
    return _PLAIN


def _plain(node: ast.expr, scope: ChainMap) -> object:
    _require(_is_plain(_evaluate(node, scope)))
    return _PLAIN


def _is_plain(value: Any) -> bool:
    """Whether showing it, or computing with it, runs only code of Python and the table libraries."""
    pending = [value]
    for item in pending:
        if type(item) in CONTAINERS:
            if len(pending) + len(item) > MOST_ITEMS:
                return False
            pending += [*item, *item.values()] if type(item) is dict else item
        elif not (item is _PLAIN or type(item) in ATOMS or _is_plain_table(item)):
            return False
    return True


def _is_plain_table(value: Any) -> bool:
    kind = type(value)
    package = kind.__module__.partition(".")[0]
    if not any(kind is getattr(sys.modules[package], name) for name in TABLES.get(package, ())):
        return False
    dtypes = value.dtypes if kind.__name__ == "DataFrame" else [value.dtype]
    return not any(getattr(dtype, "hasobject", False) or str(dtype) == "Object" for dtype in dtypes)
