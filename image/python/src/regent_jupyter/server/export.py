"""Adapts the File menu's exports. If a program is missing, nbconvert advises an installation that a container's user cannot perform."""

import asyncio
import re
import shutil
from contextlib import nullcontext
from importlib.util import find_spec
from typing import override

from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import path_regex
from jupyter_server.nbconvert.handlers import NbconvertFileHandler
from jupyter_server.serverapp import ServerApp
from tornado.routing import PathMatches, Rule
from tornado.web import HTTPError, authenticated

from regent_jupyter.container.hostnames import name_option

# As in docs/guides/packages.md#recipes.
PDF_PACKAGES = "pandoc,texlive-xetex,texlive-fonts-recommended,texlive-plain-generic"
PANDOC_FORMATS = ("asciidoc", "latex", "rst")
# The formats that print with a browser, and the module that drives it.
BROWSER_MODULES = {"webpdf": "playwright", "qtpdf": "PyQt5"}
PRINT_ADVICE = "To get a PDF without further packages, export the notebook as HTML, and print that file from your browser."

# nbconvert runs LaTeX in the working directory of the whole process, so simultaneous exports would use each other's files.
_latex_lock = asyncio.Lock()


def _instructions(packages: str) -> str:
    return (
        "This format needs programs that the cluster's image lacks. To add them, the operator runs:\n\n"
        f"    ./regent apply --debian-packages {packages}{name_option()}\n\n"
        "The option replaces the list, so also name the Debian packages that the cluster has already.\n"
        "On servers, set `debian-packages` in the cluster file, and run `./regent deploy` again."
    )


def _advice(format: str) -> str | None:
    """Returns what the user can do if the image lacks a program for this format, and otherwise None."""
    if format == "pdf" and not (shutil.which("pandoc") and shutil.which("xelatex")):
        return f"{_instructions(PDF_PACKAGES)}\n\n{PRINT_ADVICE}"
    if format in PANDOC_FORMATS and not shutil.which("pandoc"):
        return _instructions("pandoc")
    if format in BROWSER_MODULES and not find_spec(BROWSER_MODULES[format]):
        return f"This format needs a browser that the cluster's image lacks. Choose the format PDF instead.\n\n{PRINT_ADVICE}"
    return None


class ExportHandler(NbconvertFileHandler):
    @override
    @authenticated
    @authorized
    async def get(self, format: str, path: str) -> None:
        try:
            async with _latex_lock if format == "pdf" else nullcontext():
                await super().get(format, path)  # pyright: ignore[reportGeneralTypeIssues]
        except HTTPError as error:
            # The export is tried first, because a notebook without Markdown needs no pandoc.
            if error.status_code == 500 and (advice := _advice(format)):
                raise HTTPError(501, advice) from error
            raise


def install(app: ServerApp) -> None:
    route = rf"{re.escape(app.base_url)}nbconvert/(?P<format>\w+){path_regex}"
    app.web_app.default_router.rules.insert(0, Rule(PathMatches(route), ExportHandler))
