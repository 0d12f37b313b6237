"""Turns the text of a parameter into the Python source of a value. The text enters that source only through `repr`."""

import ast
import json
import re
from contextlib import suppress
from datetime import date, datetime
from decimal import Decimal

# The supported types, in the order in which those of a union are tried, each with its description for errors.
KINDS = {
    "bool": "true or false",
    "int": "an integer",
    "float": "a number",
    "Decimal": "a number",
    "list": "a JSON list",
    "tuple": "a JSON list",
    "set": "a JSON list",
    "dict": "a JSON object",
    "date": "a date such as 2027-01-31",
    "datetime": "a time such as 2027-01-31T06:00",
    "Timestamp": "a time such as 2027-01-31T06:00",
    "str": "text",
    "None": "None",
    "Path": "a path",
}
_SYNONYMS = {"integer": "int", "floating": "float", "sequence": "list", "iterable": "list", "mapping": "dict"}
_KINDS_BY_NAME = {kind.lower(): kind for kind in KINDS} | _SYNONYMS


def kind_named(name: str) -> str | None:
    """Returns the kind for the name of a type, including those of typing and NumPy, such as `List` and `float64`."""
    return _KINDS_BY_NAME.get(re.sub(r"(?<=t)\d+$|_$", "", name.lower()))


def _item(value: object, kinds: tuple[str, ...]) -> str:
    if not kinds or ("None" if value is None else type(value).__name__) in kinds:
        return repr(value)
    if value is None or (source := source_of(str(value), kinds)) is None:
        raise TypeError(kinds)
    return source


def _collection(kind: str, text: str, items: tuple[str, ...]) -> str:
    try:
        value = json.loads(text)
    except ValueError:
        value = ast.literal_eval(text.strip())
    # Infinity and NaN have no literal.
    json.dumps(value, allow_nan=False, default=list)
    if kind == "dict" and isinstance(value, dict):
        return "{" + ", ".join(f"{key!r}: {_item(each, items)}" for key, each in value.items()) + "}"
    if kind == "dict" or not isinstance(value, list | tuple | set):
        raise TypeError(kind)
    listed = ", ".join(_item(each, items) for each in (set(value) if kind == "set" else value))
    if kind == "set":
        return f"{{{listed}}}" if value else "set()"
    return f"[{listed}]" if kind == "list" else f"({listed}{',' if len(value) == 1 else ''})"


def _source(kind: str, text: str, items: tuple[str, ...]) -> str:
    # An import statement could overwrite one of the notebook's names.
    match kind:
        case "bool":
            return {"true": "True", "false": "False"}[text.strip().lower()]
        case "None":
            return {"none": "None", "null": "None"}[text.strip().lower()]
        case "int":
            return repr(int(text))
        case "float":
            return json.dumps(float(text), allow_nan=False)
        case "str":
            return repr(text)
        case "Path":
            return f"__import__('pathlib').Path({text!r})"
        case "Decimal":
            return f"__import__('decimal').{Decimal(text)!r}"
        case "date" | "datetime":
            value = (date if kind == "date" else datetime).fromisoformat(text.strip())
            return f"__import__('datetime').{kind}.fromisoformat({value.isoformat()!r})"
        case "Timestamp":
            return f"__import__('pandas').Timestamp({datetime.fromisoformat(text.strip()).isoformat()!r})"
    return _collection(kind, text, items)


def source_of(text: str, kinds: tuple[str, ...], items: tuple[str, ...] = ()) -> str | None:
    """Returns the source for the first kind that fits, or None. Guessing from the text would turn the postcode 01234 into a number."""
    if not kinds or ("str" in kinds and re.fullmatch(r"0\d+", text)):
        return repr(text)
    for kind in (each for each in KINDS if each in kinds):
        with suppress(ValueError, TypeError, KeyError, SyntaxError, ArithmeticError, RecursionError, MemoryError):
            return _source(kind, text, items)
    return None


def apparent_kind(text: str) -> str | None:
    """Returns the kind that a value without a type may be meant as, or None if it is plainly text."""
    if text.strip().lower() in ("yes", "no", "on", "off"):
        return "bool"
    if re.fullmatch(r"0\d+", text):
        return None
    kinds = ("list", "dict") if text.lstrip().startswith(("[", "{")) else ("bool", "None", "int", "float")
    return next((kind for kind in kinds if source_of(text, (kind,))), None)


def is_true_only_as_text(text: str) -> bool:
    if text.strip().lower() in ("no", "off"):
        return True
    kind = apparent_kind(text)
    return kind is not None and source_of(text, (kind,)) in ("False", "None", "0", "0.0", "[]", "{}")


def expectation_of(kinds: tuple[str, ...]) -> str:
    return " or ".join(dict.fromkeys(KINDS[kind] for kind in kinds if kind != "int" or "float" not in kinds))
