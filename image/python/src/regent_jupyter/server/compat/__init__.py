"""
Adapts server extensions whose assumptions do not hold here. test/compat has a case for each adaptation.

May import: kernels.
"""

import contextlib
import sys
from typing import Any

from jupyter_server.serverapp import ServerApp

from . import jupytext, resource_usage


def _keep_working_directory_in_nbdime() -> None:
    """Its diff with git leaves Jupyter in the repository. Once that is deleted or the share is remounted, no kernel could start."""
    module: Any = sys.modules.get("nbdime.gitfiles")
    if module is not None:
        module.pushd = contextlib.chdir


def install(app: ServerApp) -> None:
    """Call this after the server extensions are loaded. It imports none of them."""
    _keep_working_directory_in_nbdime()
    jupytext.install(app)
    resource_usage.install(app)
