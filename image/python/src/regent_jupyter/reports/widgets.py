"""Removes the data of the widgets that a report does not show. A result has the models of all widgets that its kernel has created."""

import re
from collections.abc import Iterator
from typing import Any

from nbformat import NotebookNode

from .outputs import WIDGET_STATE, WIDGET_VIEW

REFERENCE = re.compile(r"(?:IPY_MODEL_|anywidget:)(.+)")
LINK_MODELS = ("LinkModel", "DirectionalLinkModel")


def _references(value: Any) -> Iterator[str]:
    """Yields the ids of the models that a state or an output refers to."""
    if isinstance(value, str) and (reference := REFERENCE.fullmatch(value)):
        yield reference[1]
    elif isinstance(value, list | tuple):
        for each in value:
            yield from _references(each)
    elif isinstance(value, dict):
        if isinstance(view := value.get(WIDGET_VIEW), dict):
            yield str(view.get("model_id"))
        yield from _references(list(value.values()))


def keep_shown_models(notebook: NotebookNode) -> None:
    stored = notebook.metadata.pop("widgets", {}).get(WIDGET_STATE, {})
    models = stored.get("state", {})
    outputs = [output.get("data", {}) for cell in notebook.cells for output in cell.get("outputs", [])]
    pending = list(_references([{WIDGET_VIEW: data.get(WIDGET_VIEW)} for data in outputs]))
    shown: set[str] = set()
    while pending:
        if (model_id := pending.pop()) in models and model_id not in shown:
            shown.add(model_id)
            pending += _references(models[model_id]["state"])
    # Nothing refers to the model of a `jslink`. It holds no data.
    shown |= {key for key, each in models.items() if each["model_name"] in LINK_MODELS and shown.issuperset(_references(each["state"]))}
    if shown:
        notebook.metadata["widgets"] = {WIDGET_STATE: stored | {"state": {key: each for key, each in models.items() if key in shown}}}
