"""Injects parameters as papermill does: in a new cell after the one that is tagged `parameters`. Values become literals, never code."""

import ast
import json
import keyword
from contextlib import suppress
from typing import Any

from nbformat import NotebookNode, v4

INJECTED = "injected-parameters"
EXPECTED = {bool: "true or false", int: "a number", float: "a number", list: "a JSON list", dict: "a JSON object"}


class JobError(Exception):
    """The message is for the user."""


def _index_of(notebook: NotebookNode, tag: str) -> int | None:
    return next((index for index, cell in enumerate(notebook.cells) if tag in cell.metadata.get("tags", [])), None)


def _defaults(source: str) -> dict[str, Any]:
    """The names that a cell assigns, each with its value if that is a literal."""
    defaults: dict[str, Any] = {}
    with suppress(SyntaxError):
        for node in ast.parse("\n".join(line for line in source.split("\n") if not line.startswith(("%", "!")))).body:
            if isinstance(node, ast.Assign | ast.AnnAssign):
                value = None
                with suppress(ValueError, TypeError):
                    value = node.value and ast.literal_eval(node.value)
                targets = node.targets if isinstance(node, ast.Assign) else [node.target]
                defaults |= {target.id: value for target in targets if isinstance(target, ast.Name)}
    return defaults


def _convert(name: str, text: str, default: object) -> object:
    """A value has the type of its default. Guessing from the text would turn the postcode 01234 into a number."""
    kind = type(default)
    if kind not in EXPECTED:
        return text
    with suppress(ValueError):
        value = json.loads(text.lower() if kind is bool else text)
        # Infinity and NaN have no literal.
        json.dumps(value, allow_nan=False)
        if EXPECTED.get(type(value)) == EXPECTED[kind]:
            return float(value) if kind is float else value
    raise JobError(f'the parameter "{name}" must be {EXPECTED[kind]}, like its default in the notebook')


def inject(notebook: NotebookNode, parameters: dict[str, str], language: str) -> list[str]:
    """Returns warnings. Raises JobError if a parameter is invalid."""
    if not parameters:
        return []
    if language.lower() != "python":
        raise JobError(f"parameters need a Python kernel, but this one runs {language}")
    if invalid := [name for name in parameters if not name.isidentifier() or keyword.iskeyword(name)]:
        raise JobError(f'"{invalid[0]}" is not a valid name for a parameter')
    if (earlier := _index_of(notebook, INJECTED)) is not None:
        del notebook.cells[earlier]
    tagged = _index_of(notebook, "parameters")
    defaults = {} if tagged is None else _defaults(notebook.cells[tagged].source)
    lines = [f"{name} = {_convert(name, text, defaults.get(name))!r}" for name, text in parameters.items()]
    cell = v4.new_code_cell("\n".join(["# Parameters", *lines]), metadata={"tags": [INJECTED]})
    if notebook.nbformat_minor < 5:
        del cell["id"]
    notebook.cells.insert(0 if tagged is None else tagged + 1, cell)
    if tagged is None:
        return ['no cell has the tag "parameters", so the values are set before the first cell, which may overwrite them']
    return [f'the cell with the tag "parameters" does not assign "{name}"' for name in parameters if name not in defaults]
