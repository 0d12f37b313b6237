"""Tells the user's own modules from installed packages."""

import os
import sys
import types
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from importlib.machinery import ModuleSpec
from typing import Any


class UsersCode(BaseException):
    """The user's own code would run."""


def attributes_of(module: object) -> dict[str, Any]:
    """vars() would load a lazy module."""
    return object.__getattribute__(module, "__dict__") if issubclass(type(module), types.ModuleType) else {}


def is_users_module(name: str) -> bool:
    file = attributes_of(sys.modules.get(name)).get("__file__")
    return isinstance(file, str) and not name.startswith("regent") and is_users_file(file)


@cache
def is_users_file(path: str) -> bool:
    roots = [os.path.dirname(os.__file__), *(entry for entry in sys.path if isinstance(entry, str))]
    return not any(path.startswith(f"{root}/") and _holds_packages(root) for root in roots)


@cache
def _holds_packages(folder: str) -> bool:
    if folder == os.path.dirname(os.__file__) or folder.endswith(("-packages", "lib-dynload")):
        return True
    with suppress(OSError):
        return any(name.endswith(".dist-info") for name in os.listdir(folder))
    return False


class _Refusal:
    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        finders = (finder for finder in sys.meta_path if finder is not self and hasattr(finder, "find_spec"))
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in finders)), None)
        if spec and spec.has_location and not name.startswith("regent") and is_users_file(str(spec.origin)):
            raise UsersCode
        return spec


@contextmanager
def refusing_users_modules() -> Iterator[None]:
    """The import of one raises UsersCode."""
    refusal = _Refusal()
    sys.meta_path.insert(0, refusal)
    try:
        yield
    finally:
        sys.meta_path.remove(refusal)
