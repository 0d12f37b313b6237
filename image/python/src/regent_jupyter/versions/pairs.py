"""Jupytext pairs a notebook with a text file, and opens neither if the notebook is newer and has other cells, as it has after a restore."""

from contextlib import suppress
from typing import Any

from tornado.web import HTTPError

from regent_jupyter.container.settings import versions_bytes


async def update_pair(manager: Any, path: str) -> None:
    """
    Saves a restored notebook again, so that Jupytext rewrites its paired text file. Does nothing if the history is disabled, because the
    replaced text would be lost.
    """
    if not (path.endswith(".ipynb") and hasattr(manager, "paired_notebooks") and versions_bytes()):
        return
    # Jupytext learns of a pair by reading it, also if it then refuses it.
    with suppress(HTTPError):
        await manager.get(path)
    if path in manager.paired_notebooks:
        restored = await manager.get(path, load_alternative_format=False)
        await manager.save({"type": "notebook", "content": restored["content"]}, path)
