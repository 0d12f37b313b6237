"""Converts a result into one self-contained HTML file. A sandboxed page has no login, so it could not load anything from Jupyter."""

import logging
import mimetypes
import re
from collections import Counter
from contextlib import suppress
from copy import deepcopy
from functools import cache
from html import escape
from pathlib import Path
from typing import override
from urllib.parse import unquote

from bs4 import BeautifulSoup
from mistune.util import escape_url
from nbconvert.exporters.html import HTMLExporter
from nbformat import NotebookNode, v4
from traitlets.config import Config

from regent_jupyter.container.secrets import BINARY_TYPES, Masker
from regent_jupyter.jobs.files import REPORT_START

from . import TEMPLATES
from .links import local_link, visible_file
from .outputs import BOKEH_LOADER, Scripts, data_url
from .widgets import keep_shown_models

MAX_EMBEDDED_BYTES = 32 << 20
# nbconvert normalizes the quotes of attributes.
MEDIA_TAG = re.compile(r"<(?:img|iframe|audio|video|source|embed|object)\b[^<>]*>")
SOURCE = re.compile(r'( src| poster| data)="(?!data:)([^"#]+)')
ATTACHMENT = re.compile(r"(?<=<)attachment:([^>\n]+)|attachment:((?:[^\s()>]|\([^\s()]*\))+)")
ATTACHMENT_IN_HTML = re.compile(r"""(?<=\ssrc=)(?:"attachment:([^"]+)"|'attachment:([^']+)'|attachment:([^\s>]+))""")
TAG = re.compile(r"<(/?)(?!(?:br|hr|img|input|link|meta)\b)([a-z][\w-]*)", re.I)


class TolerantExporter(HTMLExporter):
    @override
    def _validate_preprocessor(self, nbc: NotebookNode, preprocessor: object) -> None:
        """Accepts a notebook that violates the schema, as JupyterLab does."""


def _balanced(html: str) -> str:
    """Keeps unbalanced tags within their cell or output, as JupyterLab does. Counting them is much faster than parsing a large table."""
    tags = Counter(TAG.findall(html))
    is_balanced = all(tags["", name] == tags["/", name] for _, name in tags)
    return html if is_balanced else str(BeautifulSoup(html, "html.parser"))


@cache
def _exporter() -> HTMLExporter:
    exporter = TolerantExporter(
        Config({"CoalesceStreamsPreprocessor": {"enabled": True}}),
        template_file=str(TEMPLATES / "notebook.html.j2"),
        exclude_input_prompt=True,
        exclude_output_prompt=True,
        # The original breaks the paths in a folder that is named `files`. This one keeps unbalanced tags within their Markdown cell.
        filters={"strip_files_prefix": lambda html: str(BeautifulSoup(html, "html.parser")), "balanced": _balanced},
    )
    exporter.log.setLevel(logging.ERROR)
    return exporter


def warm_up() -> None:
    """Compiles the templates and the Python lexer."""
    _exporter().from_notebook_node(v4.new_notebook(cells=[v4.new_code_cell("0")]))


def _masked_content(path: Path, kind: str) -> bytes:
    """An embedded file leaves the cluster with a mailed report. Bytes that are not UTF-8 stay as they are."""
    data = path.read_bytes()
    if BINARY_TYPES.match(kind):
        return data
    return Masker.current().text(data.decode(errors="surrogateescape")).encode(errors="surrogateescape")


def _embed_files(html: str, folder: Path) -> str:
    """Embeds the images and frames that viewers may read. nbconvert's `embed_images` breaks inline HTML, and ignores outputs."""

    def embed(match: re.Match[str]) -> str:
        with suppress(OSError, ValueError):
            if (link := local_link(match[2])) and (path := visible_file(link, folder)).stat().st_size <= MAX_EMBEDDED_BYTES:
                kind = mimetypes.guess_file_type(path)[0] or "text/plain"
                content = _masked_content(path, kind)
                # Browsers limit the length of a frame's URL.
                if kind == "text/html" and match.string.startswith("<iframe"):
                    return f'{match[1]}doc="{escape(content.decode(errors="replace"))}'
                return f'{match[1]}="{data_url(kind, content)}'
        return match[0]

    return MEDIA_TAG.sub(lambda tag: SOURCE.sub(embed, tag[0]), html)


def _resolve_attachments(cell: NotebookNode) -> None:
    """nbconvert ignores attachments in HTML, does not decode their names, and fails where JupyterLab shows a broken image."""
    attachments = cell.setdefault("attachments", NotebookNode())

    def find(name: str) -> dict[str, str]:
        return attachments.get(name) or attachments.get(unquote(name)) or {"image/png": ""}

    def embed(match: re.Match[str]) -> str:
        kind, content = next(iter(find("".join(match.groups(""))).items()))
        return f'"data:{kind};base64,{"".join(content.split())}"'

    cell.source = ATTACHMENT_IN_HTML.sub(embed, cell.source)
    for name in map("".join, ATTACHMENT.findall(cell.source)):
        attachments[escape_url(name)] = find(name)


def _remove_tagged(notebook: NotebookNode) -> None:
    """Applies the tags of Jupyter Book. Bokeh's loader stays, because it shows nothing and the plots of other cells need it."""
    for cell in notebook.cells:
        tags = {str(tag).replace("_", "-") for tag in cell.metadata.get("tags", [])}
        if tags & {"remove-cell", "remove-input"}:
            cell.source = ""
            cell.metadata["transient"] = {"remove_source": True}
        if tags & {"remove-cell", "remove-output"} and "outputs" in cell:
            cell.outputs = [output for output in cell.outputs if BOKEH_LOADER in output.get("data", {})]
    keep_shown_models(notebook)


def to_html(result: NotebookNode, title: str, folder: Path, module_path: list[str]) -> str:
    """Returns the report. `folder` is that of the source notebook, and `module_path` is the kernel's `sys.path`."""
    notebook = deepcopy(result)
    _remove_tagged(notebook)
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            _resolve_attachments(cell)
    scripts = Scripts(module_path)
    scripts.adapt(notebook)
    body, _ = _exporter().from_notebook_node(notebook, {"metadata": {"name": title}})
    # The scripts are added afterwards, because nbconvert parses all of its output again.
    return REPORT_START.decode() + scripts.around(_embed_files(body, folder))
