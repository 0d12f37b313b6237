"""Kernels use the Python that has the user's packages, and are first in line for the OOM killer."""

import os
import sys

from regent_packages import layout

USER_PYTHON = layout.PYTHON
EXPENDABLE = "/usr/lib/regent/expendable"


def user_command(command: list[str]) -> list[str]:
    is_default = command[0] in (sys.executable, f"{layout.OLD_VENV}/bin/python")
    return [USER_PYTHON, *command[1:]] if is_default and os.access(USER_PYTHON, os.X_OK) else command
