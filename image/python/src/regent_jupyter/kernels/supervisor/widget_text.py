"""The plain text that stands for a widget in a notebook's file. It never includes what a user has typed or uploaded."""

import html
import math
import re
from typing import Any

from regent_jupyter.outputs.area import text_of

from ..link import Json
from .widget_models import Model

VIEW = "application/vnd.jupyter.widget-view+json"
BAR_CHARS = 10
LONGEST_CHARS, MOST_MODELS, DEEPEST = 64 << 10, 2_000, 32
BOXES = {"HBoxModel": " ", "BoxModel": " ", "VBoxModel": "\n", "GridBoxModel": "\n", "TabModel": "\n", "AccordionModel": "\n"}
WITH_VALUE = re.compile(r"(Label|Checkbox|Valid|ToggleButton|Play|(Int|Float)\w*Slider)Model")
BLOCK_END = re.compile(r"<br\b[^<>]*>|</(p|div|tr|li|h\d)>", re.IGNORECASE)
CELL_END = re.compile(r"</t[dh]>", re.IGNORECASE)
MARKUP = re.compile(r"<(style|script)\b.*?(</\1>|\Z)|<[a-z/!][^<>]*>", re.IGNORECASE | re.DOTALL)
COLOR = re.compile(r"\x1b\[[\d;]*[A-Za-z]")


def _without_markup(value: Any) -> str:
    text = MARKUP.sub("", CELL_END.sub(" ", BLOCK_END.sub("\n", text_of(value)[:LONGEST_CHARS])))
    # tqdm pads with figure spaces.
    return html.unescape(text).replace("\u2007", " ").strip()


def _bar(state: Json, has_figures: bool) -> str:
    try:
        share = (state["value"] - state["min"]) / (state["max"] - state["min"])
        filled = max(0, min(BAR_CHARS, math.floor(share * BAR_CHARS)))
    except (LookupError, TypeError, ArithmeticError, ValueError):
        return ""
    return f"|{'█' * filled:{BAR_CHARS}}|" + ("" if has_figures else f" {share:.0%}")


class Rendering:
    """The text of one widget, which is None if it is of an unknown kind, and the ids of the models on which that text depends."""

    def __init__(self, models: dict[str, Model], root: str) -> None:
        self.members: set[str] = set()
        self._models = models
        self._budget = MOST_MODELS
        text = self._render(root, 0)
        self.text = text if text is None else text[:LONGEST_CHARS]

    def _render(self, model_id: str, depth: int, has_figures: bool = False) -> str | None:
        self.members.add(model_id)
        self._budget -= 1
        if (model := self._models.get(model_id)) is None or depth > DEEPEST or self._budget < 0:
            return ""
        if model.name in BOXES:
            return self._box(model, depth + 1)
        if model.name == "OutputModel":
            return self._outputs(model.read()[0].get("outputs"), depth + 1)
        if b'"@jupyter-widgets/controls"' not in model.opening.content:
            return None
        state = model.read()[0]
        match model.name, state.get("_options_labels"), state.get("index"):
            case "IntProgressModel" | "FloatProgressModel", _, _:
                value = _bar(state, has_figures)
            case "HTMLModel" | "HTMLMathModel", _, _:
                value = _without_markup(state.get("value", ""))
            case _, list(labels), int(index) if 0 <= index < len(labels):
                value = str(labels[index])
            case name, _, _:
                value = text_of(state.get("value", "")) if WITH_VALUE.fullmatch(name) else ""
        return f"{state.get('description') or ''} {value}".strip()

    def _box(self, model: Model, depth: int) -> str:
        children = model.read()[0].get("children")
        ids = [str(child).removeprefix("IPY_MODEL_") for child in children] if isinstance(children, list) else []
        # tqdm puts its figures on both sides of the bar.
        is_tqdm = [getattr(self._models.get(one), "name", "") for one in ids] == ["HTMLModel", "FloatProgressModel", "HTMLModel"]
        texts = [self._render(one, depth, is_tqdm) for one in ids]
        if is_tqdm:
            return f"{texts[0]}{texts[1] or ''} {texts[2]}".strip()
        return BOXES[model.name].join(filter(None, texts))

    def _outputs(self, outputs: Any, depth: int) -> str:
        text = ""
        for output in outputs if isinstance(outputs, list) else []:
            match output:
                case {"output_type": "stream", "text": printed}:
                    text += text_of(printed)
                case {"ename": name, "evalue": value}:
                    text += f"{name}: {value}\n"
                case {"data": dict(data)}:
                    view = data.get(VIEW)
                    shown = self._render(str(view.get("model_id")), depth) if isinstance(view, dict) else None
                    shown = text_of(data.get("text/plain", "")) if shown is None else shown
                    text += f"{shown}\n" if shown else ""
            # The end of a log is its last state.
            text = text[-LONGEST_CHARS:]
        return COLOR.sub("", text).rstrip("\n")
