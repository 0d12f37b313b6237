"""Supplies what JupyterLab's renderers do and nbconvert leaves out or loads from the internet."""

import json
import re
from base64 import b64encode
from collections.abc import Iterable
from html import escape
from pathlib import Path
from typing import Any

from jinja2.utils import htmlsafe_json_dumps
from jupyter_core.paths import jupyter_path
from nbformat import NotebookNode

from . import TEMPLATES

JAVASCRIPT = "application/javascript"
PLOTLY = "application/vnd.plotly.v1+json"
BOKEH_LOADER = "application/vnd.bokehjs_load.v0+json"
WIDGET_STATE = "application/vnd.jupyter.widget-state+json"
WIDGET_VIEW = "application/vnd.jupyter.widget-view+json"
ICON_FONT = "1551f4f60c37af51121f.woff2"
VEGA = re.compile(r"application/vnd\.vega(lite)?\.v\d+[+.]json")
BOKEH_URL = re.compile(r'"https://cdn\.bokeh\.org/bokeh/release/(bokeh[a-z-]*)-([\d.]+)\.min\.js",?')
# A false match only makes the report larger.
MATH = re.compile(r"\$(?:[^$<]|<(?!/))+\$|\\begin\{|\\[(\[]")
BOKEH_MATH = re.compile(r'\$\$|\\\\[(\[]|"(TeX|MathML|Ascii)"')


def data_url(kind: str, content: bytes) -> str:
    return f"data:{kind};base64,{b64encode(content).decode()}"


def _find(folders: Iterable[str], name: str) -> Path | None:
    return next((path for folder in folders if (path := Path(folder, name)).exists()), None)


def _call(function: str, value: object) -> str:
    """Returns an element, and a script that passes it to a function of templates/renderers.js."""
    return f"<div></div><script>regentReport.{function}({htmlsafe_json_dumps(value)}, document.currentScript.previousSibling)</script>"


def _inline(paths: Iterable[Path | None]) -> str:
    # In a script, these sequences occur only in strings, patterns and comments, and would change where the element ends.
    texts = (re.sub(r"(?i)(</?)(s)(?=cript)", lambda m: rf"{m[1]}\u{ord(m[2]):04x}", path.read_text("utf-8")) for path in paths if path)
    return "".join(f"<script>{text}\n</script>" for text in texts)


def _bundled(*names: str) -> list[Path | None]:
    """Finds files of image/report-scripts.txt."""
    return [_find(jupyter_path("report-scripts"), name) for name in names]


class Scripts:
    """The scripts that one notebook needs. Those of Plotly, Bokeh and custom widgets come from the kernel's packages, to match them."""

    def __init__(self, module_path: list[str]) -> None:
        self._module_path = [folder for folder in module_path if folder]
        self._libraries: list[Path | None] = [TEMPLATES / "renderers.js"]
        self._widget_modules: set[str] = set()
        self._has_math = False
        self._has_bokeh_math = False

    def adapt(self, notebook: NotebookNode) -> None:
        """Rewrites the notebook's outputs as HTML where necessary, and notes which scripts they need."""
        outputs = [output for cell in notebook.cells for output in cell.get("outputs", [])]
        texts = [cell.source for cell in notebook.cells if cell.cell_type == "markdown"]
        for model in notebook.metadata.get("widgets", {}).get(WIDGET_STATE, {}).get("state", {}).values():
            state = model["state"]
            self._widget_modules.update(filter(None, [model["model_module"], state.get("_view_module")]))
            if model["model_name"] == "OutputModel":
                # A widget renders its own outputs, so its warnings and tracebacks cannot be marked as code.
                state["outputs"] = [output for output in state.get("outputs", []) if output.get("name") != "stderr"]
                for error in (output for output in state["outputs"] if "traceback" in output):
                    error["traceback"] = []
                outputs += state["outputs"]
            texts += [state.get("description"), state.get("value")]
        for output in outputs:
            data = output.get("data", {})
            texts += [data.get(kind) for kind in ("text/latex", "text/markdown", "text/html")]
            if html := self._html_for(data):
                output["data"] = {"text/html": html}
        self._has_math |= any(isinstance(text, str) and MATH.search(text) for text in texts)

    def _html_for(self, data: dict[str, Any]) -> str | None:
        if WIDGET_VIEW in data:
            return None
        if PLOTLY in data and (plotly := _find(self._module_path, "plotly/package_data/plotly.min.js")):
            self._libraries.append(plotly)
            html = _call("plotly", data[PLOTLY])
            self._has_math |= bool(re.search(r'"\$[^"]+\$"', html))
            return html
        if JAVASCRIPT in data:
            if BOKEH_LOADER in data:
                return _call("javascript", BOKEH_URL.sub(self._embed_bokeh, data[JAVASCRIPT]))
            self._has_bokeh_math |= bool(BOKEH_MATH.search(data[JAVASCRIPT]))
            return _call("javascript", data[JAVASCRIPT])
        if data.keys() & {"text/html", "text/markdown", "text/latex", "image/svg+xml", "image/png", "image/jpeg"}:
            return None
        for kind, value in data.items():
            if VEGA.fullmatch(kind):
                self._libraries += _bundled("vega.min.js", "vega-lite.min.js", "vega-embed.min.js")
                return _call("vega", value)
            if kind.startswith("image/"):
                return f'<img src="data:{escape(kind)};base64,{escape(value)}">'
            if kind == "application/pdf":
                return f'<a download="output.pdf" href="data:{kind};base64,{escape(value)}">Download the PDF</a>'
            if kind == "application/json":
                return f"<pre>{escape(json.dumps(value, indent=2, ensure_ascii=False))}</pre>"
        if data and not data.keys() & {"text/plain", "text/vnd.mermaid"}:
            return f"<p><i>A report cannot show this output ({escape(', '.join(data))}). Open the notebook to see it.</i></p>"
        return None

    def _embed_bokeh(self, url: re.Match[str]) -> str:
        """Removes a URL from the list that Bokeh's loader fetches, if the installed package has that file."""
        installed = _find(self._module_path, f"bokeh-{url[2]}.dist-info")
        path = installed and _find([str(installed.parent)], f"bokeh/server/static/js/{url[1]}.min.js")
        self._libraries.append(path)
        return "" if path else url[0]

    def around(self, body: str) -> str:
        """Returns the converted notebook with its scripts."""
        libraries = [path for path in self._libraries if path and (self._has_bokeh_math or path.name != "bokeh-mathjax.min.js")]
        if self._has_math:
            libraries += [TEMPLATES / "mathjax.js", *_bundled("tex-svg-full.js")]
        if '<pre class="mermaid">' in body:
            libraries += _bundled("mermaid.tiny.js")
        html = _inline(dict.fromkeys(libraries)) + body
        if not self._widget_modules:
            return html
        folders = [f"{folder}/../../../share/jupyter/nbextensions" for folder in self._module_path] + jupyter_path("nbextensions")
        found = {name: _find(folders, f"{name}/index.js") for name in sorted(self._widget_modules)}
        urls = {name: data_url("text/javascript;charset=utf-8", path.read_bytes()) for name, path in found.items() if path}
        for font in filter(None, _bundled(ICON_FONT)):
            html += f"<style>@font-face {{ font-family: icons; src: url({data_url('font/woff2', font.read_bytes())}) }}</style>"
        # RequireJS comes last. A library that finds it does not define its global name, which outputs for JupyterLab rely on.
        return html + _inline(_bundled("require.js")) + _call("widgetModules", urls) + _inline(_bundled("embed-amd.js"))
