"""Reads kept outputs as a page does. The writer of a release's fixture and its test share this code."""

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import nbformat

from regent_jupyter.outputs import handlers

type Api = Callable[..., Awaitable[Any]]


def start_outputs(app: Any) -> None:
    """Adds the routes of kept outputs, and loads the journals from the share."""
    handlers.install(app)
    app.contents_manager.reconciler.start()


async def open_all(api: Api) -> dict[str, Any]:
    """Opens each notebook. Returns the cells that its file then has, and the runs that the page gets, including those held back."""
    opened = {}
    for path in sorted(map(str, Path().glob("*.ipynb"))):
        model = await api("GET", f"contents/{path}", hash="1")
        listed = await api("POST", "regent/outputs/follow", {"path": path, "cursors": {}})
        cursors = {run["id"]: [0, 0] for run in listed["runs"]}
        followed = await api("POST", "regent/outputs/follow", {"path": path, "cursors": cursors})
        opened[path] = {"cells": nbformat.read(path, 4).cells, "placed": model["regent_outputs"]["placed"], "runs": followed["runs"]}
    return opened
