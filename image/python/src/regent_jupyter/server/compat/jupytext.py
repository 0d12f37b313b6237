"""
Jupytext hashes both files of a pair only if this process has read or saved the notebook. After a failover, the check before an open page's
next save would get the hash of one file, and report that the notebook has changed on disk.
"""

from contextlib import suppress
from typing import Any

from jupyter_server.serverapp import ServerApp

from regent_jupyter.upstream.patch import UnknownVersionError, replace


def install(app: ServerApp) -> None:
    manager: Any = app.web_app.settings["contents_manager"]
    if not hasattr(manager, "paired_notebooks"):
        if type(manager).__module__.startswith("jupytext."):
            raise UnknownVersionError(f"{type(manager).__name__} has no paired_notebooks")
        return
    get, known = manager.get, set[str]()

    async def is_notebook(path: str) -> bool:
        """A text editor knows a script by its own hash, so a script counts only while it is open as a notebook."""
        sessions: Any = app.session_manager
        return path.endswith(".ipynb") or any((one["path"], one["type"]) == (path, "notebook") for one in await sessions.list_sessions())

    async def get_knowing_pairs(
        path: str, content: bool = True, type: str | None = None, format: str | None = None, require_hash: bool = False, **options: Any
    ) -> Any:
        key = path.strip("/")
        if require_hash and not content and key not in known and await is_notebook(key):
            # The request itself reports a missing file, and a damaged notebook can still be overwritten.
            with suppress(Exception):
                await manager.read_unmerged(key)
                known.add(key)
        model = await get(path, content=content, type=type, format=format, require_hash=require_hash, **options)
        if content and model["type"] == "notebook":
            known.add(key)
        return model

    replace(manager, "get", get_knowing_pairs)
