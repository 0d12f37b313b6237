"""Jupytext pairs a notebook with a text file, and opens neither if the notebook is newer and has other cells, as it has after a restore."""

from contextlib import suppress
from typing import Any

from tornado.web import HTTPError

from regent_jupyter.container.settings import versions_bytes


async def update_pair(manager: Any, path: str) -> None:
    """Saves a restored notebook that is paired, which writes its text file too. That needs the history, to keep the replaced text."""
    if not (path.endswith(".ipynb") and hasattr(manager, "paired_notebooks") and versions_bytes()):
        return
    # Jupytext learns of a pair by reading it, also if it then refuses it.
    with suppress(HTTPError):
        await manager.get(path)
    if path in manager.paired_notebooks:
        restored = await manager.get(path, load_alternative_format=False)
        await manager.save({"type": "notebook", "content": restored["content"]}, path)
