"""Runs in the node image under strace. Marks each request in the trace, and prints where the answers differ from Jupyter's own."""

import asyncio
import json
import os
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any
from unittest.mock import patch

from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
from nbformat.sign import NotebookNotary
from regent_jupyter.contents.manager import AtomicContentsManager
from regent_jupyter.versions.manager import VersionedContentsManager
from regent_signatures import FolderSignatureStore
from tornado.web import HTTPError

ROOT = "/mnt/regent/share/notebooks"
notary = NotebookNotary(secret=b"secret", store_factory=FolderSignatureStore)
ours, stock = (manager(root_dir=ROOT, notary=notary) for manager in (AtomicContentsManager, AsyncFileContentsManager))


def mark(name: str) -> None:
    os.access(f"/mark/{name}", os.F_OK)


async def save(text: str, manager: AtomicContentsManager = ours) -> None:
    """The calls of Jupyter's handler."""
    await manager.is_hidden("d/a.ipynb")
    await manager.file_exists("d/a.ipynb")
    notebook = {"cells": [], "metadata": {"text": text}, "nbformat": 4, "nbformat_minor": 5}
    await manager.save({"type": "notebook", "content": notebook}, "d/a.ipynb")


async def outcome(manager: Any, question: str, path: str) -> object:
    try:
        return await QUESTIONS[question](manager, path)
    except HTTPError as error:
        return error.status_code
    except OSError as error:
        return error.errno


QUESTIONS: dict[str, Callable[[Any, str], Awaitable[object]]] = {
    "is_hidden": lambda manager, path: manager.is_hidden(path),
    "content": lambda manager, path: manager.get(path, require_hash=True),
    "as file": lambda manager, path: manager.get(path, type="file"),
    "as notebook": lambda manager, path: manager.get(path, type="notebook", content=False),
    "as directory": lambda manager, path: manager.get(path, type="directory", content=False),
    "checkpoints": lambda manager, path: manager.list_checkpoints(path),
}
FILES = ["d/a.ipynb", "/d//a.ipynb/", "d/../d/a.ipynb", "d/a.csv", "fixed/a.csv", "d/.a", ".d/a", "link", "broken", "absent", "closed/a"]
INVALID = ["../notebooks-2/a", "d/../../a", "a\0b", "a\ud800"]


async def main() -> None:
    os.chdir(ROOT)
    for name in ("d/a.csv", "fixed/a.csv", "d/.a", ".d/a", "closed/a", "../notebooks-2/a"):
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text("text")
    os.symlink("d/a.csv", "link")
    os.symlink("nowhere", "broken")
    await ours.create_checkpoint("fixed/a.csv")
    os.chmod("fixed", 0o555)
    os.chmod("closed", 0)
    await save("first")
    mark("save")
    await save("second")
    mark("open")
    await ours.is_hidden("d/a.ipynb")
    await ours.get("d/a.ipynb", type="notebook", require_hash=True)
    mark("checkpoint")
    await ours.create_checkpoint("d/a.ipynb")
    mark("setup")
    versioned = VersionedContentsManager(root_dir=ROOT, notary=notary)
    await save("third", versioned)
    mark("save with history")
    await save("fourth", versioned)
    mark("setup")
    device = os.stat(ROOT).st_dev
    mounts = f"90 80 {os.major(device)}:{os.minor(device)} / /mnt/regent/share rw - fuse.glusterfs host:/share rw\n"
    with patch("pathlib.Path.read_bytes", return_value=mounts.encode()):
        mark("save on GlusterFS")
        await save("fifth", versioned)
    mark("end")
    cases = [(name, path) for name in QUESTIONS for path in FILES]
    cases += [(name, path) for name in ("is_hidden", "content") for path in INVALID]
    cases += [("is_hidden", path) for path in ("", "d", "d/..", "closed")]
    print(json.dumps([case for case in cases if await outcome(ours, *case) != await outcome(stock, *case)]))


asyncio.run(main())
