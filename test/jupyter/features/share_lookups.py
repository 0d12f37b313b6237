"""Runs in the node image under strace. Marks the start of each request in the trace."""

import asyncio
import os
from pathlib import Path

from nbformat.sign import NotebookNotary
from regent_jupyter.contents.manager import AtomicContentsManager
from regent_jupyter.versions.manager import VersionedContentsManager
from regent_signatures import FolderSignatureStore

ROOT = "/mnt/regent/share/notebooks"
notary = NotebookNotary(secret=b"secret", store_factory=FolderSignatureStore)
ours = AtomicContentsManager(root_dir=ROOT, notary=notary)


def mark(name: str) -> None:
    os.access(f"/mark/{name}", os.F_OK)


async def save(text: str, manager: AtomicContentsManager = ours) -> None:
    """The calls of Jupyter's handler."""
    await manager.is_hidden("d/a.ipynb")
    await manager.file_exists("d/a.ipynb")
    notebook = {"cells": [], "metadata": {"text": text}, "nbformat": 4, "nbformat_minor": 5}
    await manager.save({"type": "notebook", "content": notebook}, "d/a.ipynb")


async def main() -> None:
    os.chdir(ROOT)
    os.mkdir("d")
    # These two warm up Jupyter and create the folders that a running server already has.
    Path("a.csv").write_text("text")
    await ours.create_checkpoint("a.csv")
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
    mark("end")


asyncio.run(main())
