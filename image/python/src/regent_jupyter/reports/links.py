"""The files that a report refers to. A run keeps copies of the linked ones, because the next run may overwrite them."""

import hashlib
import json
import os
import re
import stat
from collections.abc import Collection
from contextlib import suppress
from html import unescape
from pathlib import Path
from urllib.parse import unquote

from regent_jupyter.container.settings import notebook_root
from regent_jupyter.container.visibility import is_visible
from regent_jupyter.jobs import files

# For one run.
MAX_KEPT_BYTES = 50 << 20
MAX_KEPT_FILES = 200
CHUNK_BYTES = 1 << 20
# nbconvert quotes every attribute. A script is matched only to skip the markup in its strings.
LINK = re.compile(r"""<script\b.*?</script>|(<(?:a|area)\b[^<>]*? (?:xlink:)?href=["'])((?<=")[^"]*|[^']*)""", re.S)
WIDGET_STATE = re.compile(r'<script type="application/vnd.jupyter.widget-state\+json">(.*?)</script>', re.S)
JSON_STRING = re.compile(r'"(?:[^"\\]++|\\.)*+"')
LINK_IN_WIDGET = re.compile(r"""<a\s[^<>]*?href=(?:"([^"]*)"|'([^']*)')""")
# Jupyter's route for downloads, below any base URL.
FILES_ROUTE = re.compile(r"^/(?:[^/?#]+/)*?files/")
# templates/report.html.j2 selects the same links.
LOCAL = re.compile(rf"(?:{FILES_ROUTE.pattern}|(?![a-z][\w+.-]*:|/))[^?#]+", re.I | re.A)


def local_link(attribute: str) -> str | None:
    """Returns the decoded path of a URL in HTML, if it names one of Jupyter's files."""
    found = LOCAL.match(unescape(attribute).strip())
    return unquote(found[0]) if found else None


def visible_file(link: str, folder: Path) -> Path:
    """Resolves a link of a notebook in this folder. Raises ValueError unless it leads to a file that viewers may read."""
    root = notebook_root()
    relative = os.path.relpath(root / FILES_ROUTE.sub("", link) if link.startswith("/") else folder / link, root)
    if not is_visible(str(root), relative) or not (root / relative).is_file():
        raise ValueError("it does not exist, or is not a file that viewers may read")
    return root / relative


def kept_path(key: str, link: str) -> Path:
    return files.kept_folder(key) / hashlib.sha256(os.path.normpath(link).encode(errors="replace")).hexdigest()


def is_copy(path: Path) -> bool:
    """Returns whether a run has kept this file. A symbolic link in its place could lead to one that viewers may not read."""
    with suppress(FileNotFoundError):
        return stat.S_ISDIR(path.parent.lstat().st_mode) and stat.S_ISREG(path.lstat().st_mode)
    return False


def _urls_in(html: str) -> list[str]:
    urls = [url for _, url in LINK.findall(html)]
    for text in JSON_STRING.findall("".join(WIDGET_STATE.findall(html))):
        with suppress(ValueError):
            urls += map("".join, LINK_IN_WIDGET.findall(json.loads(text)))
    return urls


def _copy(source: Path, target: Path, room: int) -> int:
    """Copies a file durably, and returns its size."""
    with open(source, "rb") as reader, open(target, "wb") as writer:
        before = os.fstat(reader.fileno())
        if before.st_size > room:
            raise ValueError(f"a run keeps at most {MAX_KEPT_BYTES >> 20} MiB")
        for _ in range(0, before.st_size, CHUNK_BYTES):
            writer.write(reader.read(CHUNK_BYTES))
        if writer.tell() != before.st_size or os.fstat(reader.fileno()).st_mtime_ns != before.st_mtime_ns:
            raise ValueError("it changed while it was copied")
        writer.flush()
        os.fsync(writer.fileno())
    return before.st_size


def keep_files(html: str, folder: Path, key: str, unfinished: Collection[str] = ()) -> dict[str, str]:
    """Copies the files that a report links to, and returns the reason for each link that has no copy."""
    links = dict.fromkeys(os.path.normpath(link) for url in _urls_in(html) if (link := local_link(url)))
    # Without the folder, a link that only a script creates would lead to the current file.
    files.kept_folder(key).mkdir(0o700, exist_ok=True)
    partial = files.kept_folder(key) / "partial"
    sizes: list[int] = []
    problems: dict[str, str] = {}
    for link in links:
        if len(sizes) == MAX_KEPT_FILES:
            return problems | {link: f"a run keeps only the first {MAX_KEPT_FILES} files"}
        try:
            source = visible_file(link, folder)
            if os.path.realpath(source) in unfinished:
                raise ValueError("it was still being written when the run ended")
            sizes.append(_copy(source, partial, MAX_KEPT_BYTES - sum(sizes)))
            partial.rename(kept_path(key, link))
        except (OSError, ValueError) as error:
            problems[link] = str(error)
            with suppress(OSError):
                partial.unlink()
    return problems
