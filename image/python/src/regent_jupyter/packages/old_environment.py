"""Makes the paths of the old environment on the share lead to the local one. That environment's regent_site.pth imports this module."""

import os
import sys

from . import layout


def _redirect() -> None:
    arguments = sys.orig_argv[1:]
    folder, name = os.path.split(os.path.abspath(sys.argv[0]))
    # An upgrade may have changed the script's entry point.
    if sys.argv[0] in arguments and os.path.realpath(folder) == os.path.realpath(f"{layout.OLD_VENV}/bin"):
        if os.path.exists(script := f"{layout.VENV}/bin/{name}") and layout.read(script).startswith(os.fsencode(f"#!{layout.PYTHON}")):
            arguments[-len(sys.argv)] = script
    os.execv(layout.PYTHON, [layout.PYTHON, *arguments])


if sys.prefix != layout.VENV and os.path.realpath(sys.prefix) == os.path.realpath(layout.OLD_VENV):
    _redirect()
