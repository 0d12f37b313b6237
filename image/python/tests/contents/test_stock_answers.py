"""Regent's contents manager saves lookups. Its answers must still equal those of Jupyter's own, for hidden and invalid paths too."""

import pytest
from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
from support.permissions import read_permissions_enforced
from support.share import new_notary
from tornado.web import HTTPError

from regent_jupyter.contents.manager import AtomicContentsManager

QUESTIONS = {
    "is_hidden": lambda manager, path: manager.is_hidden(path),
    "content": lambda manager, path: manager.get(path, require_hash=True),
    "as file": lambda manager, path: manager.get(path, type="file"),
    "as notebook": lambda manager, path: manager.get(path, type="notebook", content=False),
    "as directory": lambda manager, path: manager.get(path, type="directory", content=False),
    "checkpoints": lambda manager, path: manager.list_checkpoints(path),
}
FILES = ["d/a.ipynb", "/d//a.ipynb/", "d/../d/a.ipynb", "d/a.csv", "fixed/a.csv", "d/.a", ".d/a", "link", "broken", "absent"]
INVALID = ["../notebooks-2/a", "d/../../a", "a\0b", "a\ud800"]


@pytest.fixture
def managers(notebooks, jp_asyncio_loop):
    """Regent's manager and Jupyter's, on the same files."""
    options = {"root_dir": str(notebooks), "notary": new_notary(notebooks)}
    ours, stock = AtomicContentsManager(**options), AsyncFileContentsManager(**options)
    for name in ("d/a.csv", "fixed/a.csv", "d/.a", ".d/a", "closed/a", "../notebooks-2/a"):
        (notebooks / name).parent.mkdir(exist_ok=True)
        (notebooks / name).write_text("text")
    (notebooks / "link").symlink_to("d/a.csv")
    (notebooks / "broken").symlink_to("nowhere")
    notebook = {"cells": [], "metadata": {}, "nbformat": 4, "nbformat_minor": 5}
    jp_asyncio_loop.run_until_complete(ours.save({"type": "notebook", "content": notebook}, "d/a.ipynb"))
    jp_asyncio_loop.run_until_complete(ours.create_checkpoint("fixed/a.csv"))
    (notebooks / "fixed").chmod(0o555)
    (notebooks / "closed").chmod(0)
    return ours, stock


async def answer(manager, question, path):
    try:
        return await QUESTIONS[question](manager, path)
    except HTTPError as error:
        return error.status_code
    except OSError as error:
        # Jupyter lets a denied permission become a 500.
        return 403 if isinstance(error, PermissionError) and not isinstance(manager, AtomicContentsManager) else error.errno


async def assert_same_answers(managers, question, paths):
    ours, stock = managers
    for path in paths:
        assert await answer(ours, question, path) == await answer(stock, question, path), ascii(path)


@pytest.mark.parametrize("question", QUESTIONS)
async def test_the_answers_for_files_are_the_same(managers, question):
    await assert_same_answers(managers, question, FILES)
    with read_permissions_enforced():
        await assert_same_answers(managers, question, ["closed/a"])


@pytest.mark.parametrize("question", ["is_hidden", "content"])
async def test_the_answers_for_invalid_paths_are_the_same(managers, question):
    await assert_same_answers(managers, question, INVALID)


async def test_the_same_folders_are_hidden(managers):
    await assert_same_answers(managers, "is_hidden", ["", "d", "d/.."])
    with read_permissions_enforced():
        await assert_same_answers(managers, "is_hidden", ["closed"])
