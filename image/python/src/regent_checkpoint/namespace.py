"""Finds the user's variables, and the ones that a piece of code may use. An assigned module attribute counts as the variable `a.b`."""

import ast
import asyncio
import dis
import functools
import inspect
import re
import sys
import threading
import types
import unicodedata
import warnings
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from .origins import attributes_of
from .records import EVERYTHING
from .threads import UntracedThread

ATOMS = frozenset({type(None), bool, int, float, complex, str, bytes})
CONSTANT_BYTES = 512
OUTPUT_NAME = re.compile(r"_{1,3}|_\d+")
SHELL_NAME = re.compile(r"_{1,3}|_i{1,3}|_i?\d+|_[iod]h|_exit_code|__(name|doc|package|loader|spec|builtins?|session|warningregistry)__")
SHELL_OBJECTS = ("In", "Out", "get_ipython", "exit", "quit", "open")
REFLECTION = frozenset({"globals", "locals", "vars", "exec", "eval", "get_ipython", "Out", "_oh"})
INDIRECT_ACCESS = re.compile(r"%(run|rerun|debug|store|recover)\b|__main__|__globals__|f_globals|user_ns")
KERNEL_THREADS = ("IPython", "ipykernel", "zmq", "regent")
IGNORE_OWN_PARSING = ("ignore", None, Warning, re.compile("<regent>"), 0)
ATTRIBUTE_ASSIGNMENT = re.compile(r"(?<![\w.])(\w+(?:\.\w+)+)\s*(?:[-+*/|&%^@]|//|\*\*|<<|>>)?=(?!=)")


def is_constant(value: object) -> bool:
    # A metaclass can make its classes unhashable.
    return type(type(value)) is type and type(value) in ATOMS and sys.getsizeof(value) <= CONSTANT_BYTES


def is_imported_module(value: Any) -> bool:
    return issubclass(type(value), types.ModuleType) and sys.modules.get(attributes_of(value).get("__name__", "")) is value


def variables(shell: Any, attributes: Iterable[str]) -> dict[str, Any]:
    found = {
        name: value
        for name, value in list(shell.user_ns.items())
        if isinstance(name, str)
        and not SHELL_NAME.fullmatch(name)
        and not (name in SHELL_OBJECTS and value is shell.user_ns_hidden.get(name))
    }
    for path in sorted(attributes):
        if is_imported_module(found.get(path.partition(".")[0])):
            with suppress(Exception):
                owner, name = _locate(found, path, inspect.getattr_static)
                if issubclass(type(owner), types.ModuleType | type):
                    found[path] = (attributes_of(owner) or vars(owner))[name]
    return found


def assign(namespace: dict[str, Any], name: str, value: object) -> None:
    if "." in name:
        setattr(*_locate(namespace, name), value)
    else:
        namespace[name] = value


def _locate(namespace: dict[str, Any], path: str, read: Callable[[Any, str], object] = getattr) -> tuple[object, str]:
    root, *middle, name = path.split(".")
    return functools.reduce(read, middle, namespace[root]), name


def parse(shell: Any, source: str) -> ast.Module | None:
    # catch_warnings() would make Python repeat the warnings that it has shown once.
    filters: Any = warnings.filters
    filters.insert(0, IGNORE_OWN_PARSING)
    try:
        with suppress(Exception):
            return ast.parse(source, "<regent>")
        with suppress(Exception):
            return ast.parse(shell.input_transformer_manager.transform_cell(source), "<regent>")
        return None
    finally:
        with suppress(ValueError):
            filters.remove(IGNORE_OWN_PARSING)


def assigned_attributes(source: str, tree: ast.Module | None) -> set[str]:
    """The pattern covers code inside magics, which the parser sees as strings."""
    paths = set(ATTRIBUTE_ASSIGNMENT.findall(source))
    with suppress(RecursionError):
        nodes = ast.walk(tree) if tree else ()
        paths |= {ast.unparse(node) for node in nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)}
    return paths


def names_in_cell(source: str, namespace: dict[str, Any]) -> set[str]:
    """Matches words rather than syntax, in order to cover magics and expressions in strings."""
    names = set(re.findall(r"(?<![\w.])\w+", unicodedata.normalize("NFKC", source)))
    uses_output = any(OUTPUT_NAME.fullmatch(name) and type(namespace.get(name)) not in ATOMS for name in names)
    if uses_output or names & REFLECTION or INDIRECT_ACCESS.search(source) or has_background_code():
        names.add(EVERYTHING)
    return names


def names_in_code(code: types.CodeType) -> set[str]:
    names = {step.argval for step in dis.get_instructions(code) if step.opname.endswith(("_GLOBAL", "_GLOBALS", "_NAME"))}
    if names & REFLECTION or INDIRECT_ACCESS.search(" ".join(code.co_names)):
        names.add(EVERYTHING)
    return names.union(*(names_in_code(inner) for inner in code.co_consts if isinstance(inner, types.CodeType)))


def has_background_code() -> bool:
    """Whether code of the notebook can run between cells. Call this in the kernel's thread."""
    return _has_user_threads() or _has_user_tasks()


def has_other_threads() -> bool:
    """Whether a thread exists that is not the kernel's own. It may call the notebook's code at any time."""
    threads = set(threading.enumerate()) - {threading.main_thread()}
    code = (vars(thread).get("_target") or thread for thread in threads if not isinstance(thread, UntracedThread))
    return not all(str(getattr(each, "__module__", "")).startswith(KERNEL_THREADS) for each in code)


def _has_user_threads() -> bool:
    frames = sys._current_frames()
    del frames[threading.get_ident()]
    for thread in threading.enumerate():
        if isinstance(thread, UntracedThread):
            frames.pop(thread.ident or 0, None)
    namespace = vars(sys.modules["__main__"])
    return any(is_called_from(namespace, frame) for frame in frames.values())


def is_called_from(namespace: dict[str, Any], frame: types.FrameType | None) -> bool:
    """Whether the frame or one of its callers runs code with these globals."""
    while frame and frame.f_globals is not namespace:
        frame = frame.f_back
    return frame is not None


def _has_user_tasks() -> bool:
    namespace = vars(sys.modules["__main__"])
    with suppress(RuntimeError):
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            coroutine: Any = task.get_coro()
            while frame := getattr(coroutine, "cr_frame", None):
                if frame.f_globals is namespace:
                    return True
                coroutine = coroutine.cr_await
    return False
