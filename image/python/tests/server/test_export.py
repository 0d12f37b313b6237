"""Exports from an image without pandoc and LaTeX. test/jupyter/compat/recipes.test.ts exports with them."""

import re
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import nbformat
import pytest
from jupyter_server.serverapp import ServerApp
from nbformat import v4
from tornado.httpclient import HTTPResponse

from regent_jupyter.server import export

type Export = Callable[[str, str], Awaitable[HTTPResponse]]

RECIPES = (Path(__file__).parents[4] / "docs/guides/packages.md").read_text()
[PDF_COMMAND] = re.findall(r"\./regent apply --debian-packages pandoc\S+", RECIPES)


@pytest.fixture
def exported(jp_serverapp: ServerApp, jp_fetch: Any, monkeypatch: pytest.MonkeyPatch) -> Export:
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr("socket.gethostname", lambda: "my-lab-s1-g1-i1")
    monkeypatch.setattr("jupyter_core.paths.ENV_JUPYTER_PATH", [f"{sys.prefix}/share/jupyter"])
    export.install(jp_serverapp)
    nbformat.write(v4.new_notebook(cells=[v4.new_markdown_cell("# Title")]), "text.ipynb")
    nbformat.write(v4.new_notebook(cells=[v4.new_code_cell("answer")]), "code.ipynb")
    return lambda format, name: jp_fetch("nbconvert", format, f"{name}.ipynb", raise_error=False, request_timeout=120)


@pytest.mark.parametrize(
    ("format", "name", "status", "text"),
    [
        ("pdf", "text", 501, f"{PDF_COMMAND} --name my-lab\n"),
        ("pdf", "code", 501, f"{PDF_COMMAND} --name my-lab\n"),
        ("rst", "text", 501, "./regent apply --debian-packages pandoc --name my-lab\n"),
        ("webpdf", "code", 501, "Choose the format PDF"),
        ("rst", "code", 200, "answer"),
        ("pdf", "missing", 404, "Not Found"),
    ],
)
async def test_an_export_gives_advice_only_if_it_lacks_a_program(exported: Export, format: str, name: str, status: int, text: str) -> None:
    response = await exported(format, name)
    assert text in response.body.decode()
    assert response.code == status
