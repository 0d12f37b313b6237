"""The files that make a folder a virtual environment above the image's. Each container creates them, so they are not stored."""

import os
import re
import sys
from pathlib import Path

from . import layout

# `site` reads .pth files in the order of their names, and the hook must come before those of the packages.
HOOK = f"{layout.SITE_PACKAGES}/!regent.pth"
_NAMES = re.compile(r"bin/(python|pip)[\d.]*|pip\.conf|\.lock|lib/[^/]+/site-packages/!?regent(_site)?\.pth(\.\d+)?")
_INTERPRETER = Path(sys.executable).resolve()
_CONFIG = f"home = {_INTERPRETER.parent}\ninclude-system-site-packages = false\n"


def includes(venv: Path, entry: str) -> bool:
    """pyvenv.cfg is stored only if the user has changed it."""
    return bool(_NAMES.fullmatch(entry)) or (entry == "pyvenv.cfg" and (venv / entry).read_bytes() == _CONFIG.encode())


def create() -> None:
    """Adds what is missing."""
    venv = Path(layout.VENV)
    for folder in ("bin", layout.SITE_PACKAGES):
        (venv / folder).mkdir(parents=True, exist_ok=True)
    _write(venv / "pyvenv.cfg", _CONFIG)
    # addsitedir also runs the .pth files of the image.
    paths = f"{layout.IMAGE_PACKAGES}\nimport site; site.addsitedir({layout.IMAGE_PACKAGES!r})\nimport regent_jupyter.packages.explain\n"
    _write(venv / layout.SITE_PACKAGES / "regent.pth", paths)
    _link(venv / "pip.conf", f"{layout.OLD_VENV}/pip.conf")
    for version in ("", "3", f"3.{sys.version_info.minor}"):
        _link(venv / f"bin/python{version}", _INTERPRETER)
        _write(venv / f"bin/pip{version}", f'#!/bin/sh\nexec {layout.PYTHON} -m pip "$@"\n', 0o755)
    _write(venv / HOOK, f"{layout.MODULES}\nimport regent_jupyter.packages.hook\n")


def _write(path: Path, text: str, mode: int = 0o644) -> None:
    if not os.path.lexists(path):
        staged = Path(layout.LOCAL, "staged")
        staged.write_text(text)
        staged.chmod(mode)
        staged.replace(path)


def _link(path: Path, target: str | Path) -> None:
    if not os.path.lexists(path):
        path.symlink_to(target)
