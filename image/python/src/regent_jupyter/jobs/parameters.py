"""
Injects parameters as papermill does: in a new cell after the one that is tagged `parameters`. Values are data, never code.

A value's type is that of its annotation, or else that of its default. `inject` uses what the cell's syntax shows. During a run, `resolve`
asks the kernel for the type of each default, which may be computed.

A value without a type is text, so `check` refuses one that may be meant as something else. A run can still meet such a value, as after an
edit of the notebook. It passes on a number as text, which notebooks of earlier releases convert, but fails for `false` or `0`.

A job that 0.5.0 stored has no `rulesVersion` until it is edited. Its run fails if a value differs from the one that it had then.
"""

import ast
import keyword
from contextlib import suppress
from dataclasses import replace
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from nbformat import NotebookNode, v4

from .declarations import Declaration, declarations_in
from .files import Json
from .usage import Variable, is_loaded_in
from .values import apparent_kind, is_true_only_as_text, kind_named

INJECTED = "injected-parameters"
NO_EFFECT = 'the parameter "{}" would have no effect, because'

type Declarations = dict[str, Declaration]


class JobError(Exception):
    """The message is for the user."""


def _index_of(notebook: NotebookNode, tag: str) -> int | None:
    return next((index for index, cell in enumerate(notebook.cells) if tag in cell.metadata.get("tags", [])), None)


def _tagged_source(notebook: NotebookNode) -> str:
    tagged = _index_of(notebook, "parameters")
    return "" if tagged is None else notebook.cells[tagged].source


def _legacy_declarations(notebook: NotebookNode) -> Declarations:
    """Returns the types as 0.5.0 found them: only a literal default of five types counts."""
    found: Declarations = {}
    with suppress(SyntaxError):
        for node in ast.parse("\n".join(line for line in _tagged_source(notebook).split("\n") if not line.startswith(("%", "!")))).body:
            if isinstance(node, ast.Assign | ast.AnnAssign):
                value = None
                with suppress(ValueError, TypeError):
                    value = node.value and ast.literal_eval(node.value)
                kind = type(value).__name__ if isinstance(value, int | float | list | dict) else "str"
                targets = node.targets if isinstance(node, ast.Assign) else [node.target]
                found |= {target.id: Declaration(kind=kind) for target in targets if isinstance(target, ast.Name)}
    return found


def _cell_source(parameters: dict[str, str], declared: Declarations) -> str:
    lines = ["# Parameters"]
    for name, text in parameters.items():
        declaration = declared.get(name, Declaration())
        if (source := declaration.source_of(text)) is None:
            origin = "annotation" if declaration.annotated else "default"
            raise JobError(f'the parameter "{name}" must be {declaration.expected}, like its {origin} in the notebook')
        lines.append(f"{name} = {source}")
    return "\n".join(lines)


def _require_effect(notebook: NotebookNode, name: str, folder: Path) -> None:
    """Raises JobError if the notebook would ignore the injected value. It may leave a parameter unused that it has declared."""
    variable = Variable(name, folder)
    injected = _index_of(notebook, INJECTED) or 0
    # After the injected cell, a cell's index is its number in the source notebook.
    for number, cell in enumerate(notebook.cells):
        if number == injected or cell.cell_type != "code" or "skip-execution" in cell.metadata.get("tags", []):
            continue
        if number < injected:
            variable.note_definitions(cell.source)
        elif (use := variable.first_use(cell.source)) == "read":
            return
        elif use == "replaced":
            raise JobError(f'{NO_EFFECT.format(name)} cell {number} replaces it. Assign it only in the cell with the tag "parameters"')
    if variable.is_read_by_function:
        return
    source = _tagged_source(notebook)
    if name not in (declared := declarations_in(source)):
        similar = get_close_matches(name, declared, n=1)
        advice = f'Did you mean "{similar[0]}"?' if similar else 'Assign its default in a cell with the tag "parameters"'
        raise JobError(f"{NO_EFFECT.format(name)} the notebook does not read it. {advice}")
    if is_loaded_in(source, name):
        raise JobError(f'{NO_EFFECT.format(name)} only the cell with the tag "parameters" reads it. Move that code to a later cell')


def _ambiguities(parameters: dict[str, str], declared: Declarations) -> dict[str, str]:
    """Describes the values that get no type, but do not look like text. It shows no value, because that may be a password."""
    found: dict[str, str] = {}
    for name, text in parameters.items():
        declaration = declared.get(name, Declaration())
        if declaration.kind is not None and not declaration.kinds and (kind := apparent_kind(text)):
            annotate = 'annotate it in the cell with the tag "parameters", as in'
            advice = f'For None, leave it out. For text, {annotate}' if kind == "None" else f'To state one, {annotate} "{name}: {kind}" or'
            found[name] = f'the parameter "{name}" has no type, so the notebook gets it as text. {advice} "{name}: str"'
    return found


def _differences(notebook: NotebookNode, parameters: dict[str, str], declared: Declarations) -> list[str]:
    """Describes where the rules of 0.5.0 give another value. It shows no value, because that may be a password."""
    legacy = _legacy_declarations(notebook)
    differences: list[str] = []
    for name, text in parameters.items():
        old = legacy.get(name, Declaration(kind="str"))
        new = declared.get(name, Declaration())
        if (new.kind is None and not new.kinds) or old.source_of(text) != new.source_of(text):
            current = new.expected or ("text" if new.kind else "of its computed default's type")
            if current == old.expected:
                current = "of another type, such as 2.0 for 2,"
            differences.append(f'the parameter "{name}" is {old.expected} by the rules of 0.5.0, but {current} by the current ones')
    return differences


def inject(notebook: NotebookNode, parameters: dict[str, str], language: str, folder: Path) -> None:
    """Inserts the cell with the values. Raises JobError if a parameter is invalid or would have no effect."""
    if not parameters:
        return
    if language.lower() != "python":
        raise JobError(f"parameters need a Python kernel, but this one runs {language}")
    if invalid := [name for name in parameters if not name.isidentifier() or keyword.iskeyword(name)]:
        raise JobError(f'"{invalid[0]}" is not a valid name for a parameter')
    if (earlier := _index_of(notebook, INJECTED)) is not None:
        del notebook.cells[earlier]
    declared = declarations_in(_tagged_source(notebook))
    cell = v4.new_code_cell(_cell_source(parameters, declared), metadata={"tags": [INJECTED]})
    if notebook.nbformat_minor < 5:
        del cell["id"]
    tagged = _index_of(notebook, "parameters")
    notebook.cells.insert(0 if tagged is None else tagged + 1, cell)
    for name in parameters:
        _require_effect(notebook, name, folder)


def check(notebook: NotebookNode, parameters: dict[str, str]) -> Json:
    """Returns the notebook's parameters for a form, warnings, and how the rules of 0.5.0 differ. Raises JobError for an ambiguous value."""
    declared = declarations_in(_tagged_source(notebook))
    for ambiguity in _ambiguities(parameters, declared).values():
        raise JobError(ambiguity)
    warnings = [
        f'"{name}" gets the type of its computed default, so only a run can check the value. To state its type, annotate it: "{name}: int"'
        for name, each in declared.items()
        if name in parameters and each.kind is None and not each.kinds
    ]
    listed = [{"name": name, "expected": each.expected, "default": each.default[:200]} for name, each in declared.items()]
    return {"parameters": listed[:200], "warnings": warnings, "differences": _differences(notebook, parameters, declared)}


async def resolve(client: Any, cell: NotebookNode, order: Json) -> list[str]:
    """Gives the values in the injected cell their final types, and returns warnings. nbclient's `client` calls it before each cell."""
    parameters = order["parameters"]
    if not parameters or INJECTED not in cell.metadata.get("tags", []):
        return []
    # The expression uses no builtin, because `type` is a common name for a parameter. Its outer spaces separate the names from the
    # quotes or colours that the notebook's formatter adds.
    expressions = {name: f"' '.join(['', *[each.__name__ for each in {name}.__class__.__mro__], ''])" for name in parameters}
    reply = await client.async_wait_for_reply(client.kc.execute("", silent=True, user_expressions=expressions))
    declared = declarations_in(_tagged_source(client.nb))
    for name in parameters:
        classes = reply["content"].get("user_expressions", {}).get(name, {}).get("data", {}).get("text/plain", "").split()
        kind = None if "Enum" in classes else next(filter(None, map(kind_named, classes)), None)
        if kind or name in declared:
            declaration = declared.get(name, Declaration())
            declared[name] = replace(declaration, kind=kind or declaration.kind or "None")
    if "rulesVersion" not in order and (differences := _differences(client.nb, parameters, declared)):
        raise JobError(f"{differences[0]}. Check the notebook, then edit the job to accept the current rules")
    ambiguities = _ambiguities(parameters, declared)
    for name, ambiguity in ambiguities.items():
        if is_true_only_as_text(parameters[name]):
            raise JobError(ambiguity)
    cell.source = _cell_source(parameters, declared)
    return list(ambiguities.values())
