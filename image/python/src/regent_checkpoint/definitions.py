"""
Pickles the functions, classes and instances that a notebook defines.

cloudpickle is made for sending code elsewhere: it copies globals, unshares closure cells, drops slots and reruns class creation hooks.
Each of these would change the behaviour of a restored notebook.
"""

import abc
import functools
import gc
import itertools
import linecache
import marshal
import pickle
import sys
import types
from collections.abc import Callable, Container
from importlib import import_module
from typing import Any

# Py_TPFLAGS_IMMUTABLETYPE
IMMUTABLE_TYPE = 1 << 8
FUNCTION_ATTRIBUTES = ("__defaults__", "__kwdefaults__", "__dict__", *functools.WRAPPER_ASSIGNMENTS)
CREATION_ATTRIBUTES = ("__module__", "__slots__", "__orig_bases__")
CLASS_CACHES = ("_abc_impl", "__slotnames__")


def is_importable(definition: Any) -> bool:
    module = getattr(definition, "__module__", None) or "__main__"
    found = None if module == "__main__" else sys.modules.get(module)
    for name in getattr(definition, "__qualname__", "").split("."):
        found = getattr(found, name, None)
    # Some built-in types cannot be found by their name.
    return found is definition or (isinstance(definition, type) and bool(definition.__flags__ & IMMUTABLE_TYPE))


def reduce_function(function: types.FunctionType) -> Any:
    module = sys.modules.get(function.__globals__.get("__name__", ""))
    if module is None or vars(module) is not function.__globals__:
        return NotImplemented
    source = "".join(linecache.getlines(function.__code__.co_filename)) if module.__name__ == "__main__" else ""
    code = (sys.implementation.cache_tag, marshal.dumps(function.__code__), source)
    state = {name: getattr(function, name) for name in FUNCTION_ATTRIBUTES}
    if "__annotate__" in state:
        state |= _evaluated_annotations(function)
    return make_function, (*code, module, _closure_of(function)), state, None, None, set_function


def reduce_without_evaluation(function: Any, reduce: Callable[[object], Any]) -> Any:
    """Adapts cloudpickle's `reduce` to lazy annotations. It gets the functions whose globals are no module's, such as those of `%run`."""
    if not hasattr(function, "__annotate__"):
        return NotImplemented
    scope, code = function.__globals__, function.__code__
    plain = types.FunctionType(code, scope, closure=_closure_of(function))
    set_function(plain, {name: getattr(function, name) for name in FUNCTION_ATTRIBUTES if name != "__annotate__"})
    make, arguments, (attributes, slots), *rest = reduce(plain)
    del slots["__annotations__"]
    slots |= {"__annotate__": function.__annotate__} | _evaluated_annotations(function)
    if "__classdict__" in code.co_freevars:
        slots["__globals__"] |= {name: scope[name] for name in code.co_names if name in scope}
    return make, arguments, (attributes, slots), *rest


def _closure_of(function: types.FunctionType) -> tuple | None:
    """Lazy annotations in a class hold its whole namespace, with parts that cannot be pickled. This keeps the names that they use."""
    code = function.__code__
    if function.__closure__ is None or "__classdict__" not in code.co_freevars:
        return function.__closure__
    cells = dict(zip(code.co_freevars, function.__closure__, strict=True))
    namespace = cells["__classdict__"].cell_contents
    cells["__classdict__"] = types.CellType({name: namespace[name] for name in (*code.co_names, *cells) if name in namespace})
    return tuple(cells.values())


def _evaluated_annotations(function: Any) -> dict[str, object]:
    """The attributes that restore annotations which have been assigned or evaluated. Reading `__annotations__` would evaluate them."""
    others = (function.__globals__, function.__builtins__, function.__dict__, function.__kwdefaults__, function.__doc__)
    values = next((each for each in gc.get_referents(function) if isinstance(each, dict) and id(each) not in map(id, others)), None)
    original = function.__annotate__
    if values is None or getattr(original, "values", None) is values:
        return {}
    if original is None:
        return {"__annotations__": values}

    # Assigning either attribute clears the other, and functools.wraps() copies only this one. It is stored as bytecode, and must run with
    # the globals that this module has in other releases.
    def annotate(format: int, /) -> dict[str, object]:
        library = __import__("annotationlib")
        if format == library.Format.VALUE_WITH_FAKE_GLOBALS:
            raise NotImplementedError
        return values if format == library.Format.VALUE else library.call_annotate_function(original, format)

    vars(annotate)["values"] = values
    return {"__annotate__": annotate}


def make_function(python: str, bytecode: bytes, source: str, module: types.ModuleType, closure: tuple | None) -> types.FunctionType:
    if python != sys.implementation.cache_tag:
        raise pickle.UnpicklingError(f"it was compiled for {python}")
    code = marshal.loads(bytecode)
    if source:
        linecache.cache.setdefault(code.co_filename, (len(source), None, source.splitlines(keepends=True), code.co_filename))
    return types.FunctionType(code, vars(module), closure=closure)


def set_function(function: object, attributes: dict[str, object]) -> None:
    for name, value in attributes.items():
        setattr(function, name, value)


def reduce_forward_reference(value: Any) -> tuple:
    """Leaves out the namespace of its class, as _closure_of() does. Its evaluation finds those names through its owner."""
    make, arguments, (_, slots), *_ = value.__reduce_ex__(pickle.HIGHEST_PROTOCOL)
    if isinstance(cells := slots.get("__cell__"), dict):
        slots["__cell__"] = {name: cell for name, cell in cells.items() if name != "__classdict__"}
    return make, arguments, (None, slots)


def reduce_cached_function(function: Any) -> tuple:
    state = {name: value for name, value in vars(function).items() if name != "cache_parameters"}
    return make_cached_function, (function.__wrapped__, function.cache_parameters()), state


def make_cached_function(function: Callable, parameters: dict[str, Any]) -> Callable:
    return functools.lru_cache(**parameters)(function)


def reduce_cell(cell: types.CellType) -> tuple:
    try:
        return types.CellType, (), (cell.cell_contents,), None, None, set_cell
    except ValueError:
        return types.CellType, ()


def set_cell(cell: types.CellType, state: tuple) -> None:
    (cell.cell_contents,) = state


def reduce_sentinel(value: Any) -> tuple:
    """Python pickles a sentinel by name, which works only for that of an importable module."""
    return functools.partial(type(value), repr=repr(value)), (value.__name__,), {"__module__": "__main__"}, None, None, set_function


def _library_metaclass(metaclass: type) -> Any:
    return next(filter(is_importable, metaclass.__mro__))


def reduce_class(cls: type) -> Any:
    # The lazy annotations of a TypedDict refer to its hidden base class, which has another name in its module.
    if cls.__module__ in ("typing", "typing_extensions"):
        for name, value in list(vars(module := sys.modules[cls.__module__]).items()):
            if value is cls:
                return getattr, (module, name)
    if _library_metaclass(type(cls)) not in (type, abc.ABCMeta):
        return NotImplemented
    generated = types.MemberDescriptorType | types.GetSetDescriptorType
    attributes = {name: value for name, value in vars(cls).items() if name not in CLASS_CACHES and not isinstance(value, generated)}
    initial = {"__qualname__": cls.__qualname__} | {name: attributes[name] for name in CREATION_ATTRIBUTES if name in attributes}
    registered = [reference() for reference in import_module("_abc")._get_dump(cls)[0]] if isinstance(cls, abc.ABCMeta) else []
    return make_class, (type(cls), cls.__name__, cls.__bases__, initial), (attributes, registered), None, None, set_class


def make_class(metaclass: type, name: str, bases: tuple[type, ...], attributes: dict[str, object]) -> type:
    """Bypasses the notebook's own creation hooks, whose effects are already part of the saved state."""
    hook = "__init_subclass__"
    hooks = {cls: vars(cls)[hook] for base in bases for cls in base.__mro__ if hook in vars(cls) and not is_importable(cls)}
    for cls in hooks:
        type.__delattr__(cls, hook)
    try:
        return _library_metaclass(metaclass).__new__(metaclass, name, bases, attributes)
    finally:
        for cls, function in hooks.items():
            type.__setattr__(cls, hook, function)


def set_class(cls: Any, state: tuple[dict[str, object], list[type]]) -> None:
    attributes, registered = state
    for name, value in attributes.items():
        type.__setattr__(cls, name, value)
    for subclass in registered:
        abc.ABCMeta.register(cls, subclass)


def with_lazy_annotations(cls: type, reduced: Any) -> Any:
    """cloudpickle omits them from its reduction of a class, such as a TypedDict or a Protocol, which then has no annotations."""
    if reduced is NotImplemented or "__annotate_func__" not in vars(cls):
        return reduced
    make, arguments, (attributes, slots), *rest = reduced
    return make, arguments, (attributes | {"__annotate_func__": vars(cls)["__annotate_func__"]}, slots), *rest


def with_member_attributes(cls: Any, reduced: tuple) -> tuple:
    """Extends cloudpickle's reduction of an enum by what `__init__` has stored on the members."""
    make, arguments, state, _, _, setter = reduced
    return make, arguments, (setter, state, {member.name: dict(vars(member)) for member in cls}), None, None, set_enum


def set_enum(cls: Any, state: tuple) -> None:
    setter, class_state, members = state
    setter(cls, class_state)
    for name, attributes in members.items():
        vars(cls[name]).update(attributes)


def reduce_instance(value: Any, variables: Container[int]) -> Any:
    """Keeps the identity of `__dict__`, and does not rerun constructors. `variables` holds the ids of the namespace's values."""
    kind = type(value)
    try:
        attributes = object.__getattribute__(value, "__dict__")
    except AttributeError:
        return NotImplemented
    is_aliased = attributes is value or id(attributes) in variables
    if kind.__module__ != "__main__" and not is_aliased:
        return NotImplemented
    if kind.__reduce__ is BaseException.__reduce__:
        return make_instance, (kind, *value.args), attributes, None, None, set_dictionary
    hooks = ("__reduce__", "__reduce_ex__", "__getstate__", "__setstate__", "__getnewargs_ex__")
    if all(getattr(kind, hook, None) is getattr(object, hook, None) for hook in hooks):
        make, arguments, state, *items = value.__reduce_ex__(pickle.HIGHEST_PROTOCOL)
        if not isinstance(state, tuple):
            return make if hasattr(kind, "__getnewargs__") else make_instance, arguments, attributes, *items, set_dictionary
    if is_aliased:
        raise pickle.PicklingError("its __dict__ is shared")
    return NotImplemented


def reduce_with_getstate(value: Any) -> Any:
    """Many `__getstate__` methods remove an attribute from the live `__dict__` instead of from a copy. This puts it back."""
    try:
        attributes = object.__getattribute__(value, "__dict__")
    except AttributeError:
        return NotImplemented
    before = dict(attributes)
    reduced = value.__reduce_ex__(pickle.HIGHEST_PROTOCOL)
    if len(reduced) < 3 or reduced[2] is not attributes:
        return reduced
    if removed := {name: item for name, item in before.items() if attributes.get(name) is None and attributes.get(name, 0) is not item}:
        reduced = (*reduced[:2], dict(attributes), *reduced[3:])
        attributes.update(removed)
    return reduced


def reduce_callback_registry(value: Any) -> Any:
    """Matplotlib's `__getstate__` draws a connection id. This puts it back."""
    reduced = value.__reduce_ex__(pickle.HIGHEST_PROTOCOL)
    if isinstance(drawn := reduced[2].get("_cid_gen"), int):
        value._cid_gen = itertools.count(drawn)
    return reduced


def make_instance(cls: Any, *arguments: object) -> object:
    base = cls
    while not isinstance(base.__new__, types.BuiltinFunctionType):
        base = base.__base__
    return base.__new__(cls, *arguments)


def set_dictionary(value: object, attributes: dict[str, object]) -> None:
    object.__setattr__(value, "__dict__", attributes)
