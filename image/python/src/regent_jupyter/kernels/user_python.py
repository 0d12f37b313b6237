"""Kernels use the Python that has the user's packages, and are first in line for the OOM killer."""

import os

from regent_jupyter.packages import layout

USER_PYTHON = layout.PYTHON
EXPENDABLE = "/usr/lib/regent/expendable"


def user_command(command: list[str]) -> list[str]:
    """A stored kernelspec may name the default Python by another path."""
    if command[0] not in (USER_PYTHON, layout.IMAGE_PYTHON, f"{layout.OLD_VENV}/bin/python"):
        return command
    return [USER_PYTHON if os.access(USER_PYTHON, os.X_OK) else layout.IMAGE_PYTHON, *command[1:]]
