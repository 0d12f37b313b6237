"""
Decides whether pickling an object runs only code that is known to be harmless, which is all that the save after a cell may run.

The decision reads the classes' dictionaries, and calls nothing of the object.
"""

import collections
import copyreg
import random
import sys
import types
from collections.abc import Callable, Iterable
from typing import Any

from .origins import is_users_module

# Each has an entry in test/jupyter/compat/variables/libraries.toml or in the differential test, or serves one that has.
TESTED_PACKAGES = {
    *("numpy", "pandas", "polars", "pyarrow", "scipy", "xarray", "dask", "toolz", "shapely", "networkx", "sympy", "dateutil", "pytz"),
    *("sklearn", "lightgbm", "xgboost", "statsmodels", "formulaic", "torch", "jax", "jaxlib", "numba", "tokenizers"),
    *("matplotlib", "mpl_toolkits", "plotly", "_plotly_utils", "PIL", "requests", "urllib3", "sqlalchemy"),
    *("pydantic", "pydantic_core", "mpmath", "attr", "typing_extensions"),
}
PICKLE_HOOKS = frozenset({"__reduce__", "__reduce_ex__", "__getstate__", "__getnewargs__", "__getnewargs_ex__"})
ATTRIBUTE_HOOKS = frozenset({"__getattribute__", "__class__", "__dict__"})
# The methods that the pickling code of a base class calls.
CALLED_BY_BASE: dict[type, str] = {
    dict: "items",
    random.Random: "getstate",
    **dict.fromkeys((list, tuple, set, frozenset, collections.deque, collections.Counter), "__iter__"),
}
# Classes of tested packages that read their source when they are pickled, and how their attributes show that it has been read already.
READERS: dict[str, Callable[[dict[str, Any]], object]] = {
    "requests.models.Response": lambda attributes: attributes.get("_content_consumed"),
    "PIL.ImageFile.ImageFile": lambda attributes: not attributes.get("tile"),
}
HEAP_TYPE = 1 << 9


class UnknownHook(BaseException):
    """No library may swallow it."""


def is_known(module: object) -> bool:
    package = str(module).partition(".")[0]
    # Cython's functions are pickled by name.
    is_listed = (
        package in TESTED_PACKAGES or package.startswith("_cython_") or (package in sys.stdlib_module_names and package != "__main__")
    )
    return is_listed and not is_users_module(package)


class Hooks:
    """A cell can change a class, so an instance serves one save."""

    def __init__(self) -> None:
        self._verdicts: dict[int, tuple[type, bool, list[Callable[[dict[str, Any]], object]]]] = {}

    def are_harmless(self, value: object) -> bool:
        kind = type(value)
        if id(kind) not in self._verdicts:
            names = (f"{cls.__module__}.{cls.__qualname__}" for cls in kind.__mro__)
            self._verdicts[id(kind)] = kind, _is_harmless(kind), [READERS[name] for name in names if name in READERS]
        _, is_harmless, conditions = self._verdicts[id(kind)]
        return is_harmless and all(condition(vars(value)) for condition in conditions)


def _is_harmless(kind: type) -> bool:
    names = {*PICKLE_HOOKS, *ATTRIBUTE_HOOKS, *(name for base, name in CALLED_BY_BASE.items() if issubclass(kind, base))}
    # Pickle reads empty slots, and before Python 3.11 it looks for a missing __getstate__.
    if sys.version_info < (3, 11) or any(vars(cls).get("__slots__") for cls in kind.__mro__):
        names.add("__getattr__")
    reducers = [reducer for cls, reducer in list(copyreg.dispatch_table.items()) if cls is kind]
    # Any attribute loads a lazy module.
    is_lazy = issubclass(kind, types.ModuleType) and kind.__getattribute__ is not types.ModuleType.__getattribute__
    return not is_lazy and has_known_methods(kind, names) and all(_is_known_code(reducer, kind) for reducer in reducers)


def has_known_methods(kind: type, names: Iterable[str]) -> bool:
    return all(_is_known_code(vars(cls)[name], cls) for cls in kind.__mro__ for name in vars(cls).keys() & names)


def _is_known_code(code: Any, owner: type) -> bool:
    if code is None or type(code) is types.GetSetDescriptorType:
        return True
    if type(code) is types.FunctionType:
        # The class of a generated method, such as a named tuple's, may be anyone's. A decorator hides whose code it runs.
        return is_known(code.__globals__.get("__name__")) and ("__wrapped__" not in vars(code) or is_known(owner.__module__))
    if type(code) in (types.MethodDescriptorType, types.WrapperDescriptorType):
        owner = code.__objclass__
    # Cython 3.1 gives the class of its functions no module.
    if owner.__name__ == "cython_function_or_method":
        return True
    # Extension modules often leave their classes in `builtins`.
    return is_known(owner.__module__) and not (owner.__module__ == "builtins" and owner.__flags__ & HEAP_TYPE)
