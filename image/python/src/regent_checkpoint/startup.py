"""Starts checkpoints in any Python environment, or tells the user why that fails. This module must run on unsupported versions too."""

import os
import sys
from glob import glob
from importlib.machinery import PathFinder
from importlib.util import find_spec, module_from_spec
from typing import Any

import regent

from .status import StatusWriter, failed

OLDEST_PYTHON = (3, 10)
IMAGE_PACKAGES = "/opt/jupyter/lib/python3.*/site-packages"


def prepare_imports() -> None:
    """An environment without cloudpickle gets the image's, and no other package of the image."""
    if sys.version_info < OLDEST_PYTHON:
        raise ImportError(f"checkpoints need Python 3.{OLDEST_PYTHON[1]} or later")
    if not find_spec("cloudpickle") and (spec := PathFinder.find_spec("cloudpickle", glob(IMAGE_PACKAGES))) and spec.loader:
        sys.modules[spec.name] = module_from_spec(spec)
        spec.loader.exec_module(sys.modules[spec.name])


def start(shell: Any) -> None:
    """IPython would report a failure only in the server's log."""
    try:
        session = regent.session()
    except Exception as error:
        _report(shell, f"this kernel's variables are neither saved nor restored ({type(error).__name__}: {error})")
    else:
        session.start()


def is_users_cell(info: Any) -> bool:
    """Whether the user sees a request's output. An editor keeps its own code out of the history, and may parse what that prints."""
    return bool(getattr(info, "store_history", True) or getattr(info, "cell_id", None))


def _report(shell: Any, reason: str) -> None:
    """Only a notebook that has variables to lose is told in a cell."""
    pending = [reason] if os.path.exists(regent.FOLDER / f"{regent.kernel_id()}.pickle") else []

    def warn(info: object) -> None:
        if pending and is_users_cell(info):
            print(f"regent: {pending.pop()}", file=sys.stderr)

    shell.events.register("pre_run_cell", warn)
    StatusWriter(regent.kernel_id(), lambda: failed(reason)).update()
