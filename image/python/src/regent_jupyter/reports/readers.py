"""The copy of a report that leaves the cluster. It needs no nbconvert, because templates/notebook.html.j2 has marked the code."""

import re
from html import escape
from urllib.parse import quote

from .links import LINK, local_link

CODE = re.compile(r"<!--regent:code-->.*?<!--/regent:code-->", re.S)


def without_code(html: str, url: str | None = None) -> str:
    """
    Removes a report's code, parameters, warnings and tracebacks. With the URL of the run's report, links lead to the run's kept files.
    Raises ValueError if the code is not marked.
    """
    if "<!--regent:marked-->" not in html:
        raise ValueError("an earlier release wrote this report")
    # Within an element such as `textarea`, nbconvert escapes the marks together with the code.
    if "&lt;!--regent:code--&gt;" in html:
        raise ValueError("the code cannot be removed from this report")

    def absolute(match: re.Match[str]) -> str:
        link = local_link(match[2] or "")
        return f"{match[1]}{escape(url)}?file={quote(link)}" if url and link else match[0]

    return LINK.sub(absolute, CODE.sub("", html))
