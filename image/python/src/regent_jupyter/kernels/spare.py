"""
A kernel that has done everything that does not depend on its notebook, and reads the rest from standard input; see
supervisor/launcher.py. The user's settings and history are read after that.
"""

import importlib
import importlib.util
import json
import os
import sys
from contextlib import suppress
from typing import Any

# As in ipykernel_launcher, nothing is imported from the working directory.
del sys.path[0]

from ipykernel.kernelapp import IPKernelApp  # noqa: E402
from jupyter_client import localinterfaces  # noqa: E402

from . import ipython_paths  # noqa: E402

# A kernel would import these while it starts its shell.
PRELOADED = (
    "IPython.core.completerlib",
    "IPython.core.logger",
    "IPython.core.oinspect",
    "IPython.extensions.storemagic",
    "faulthandler",
    "ipykernel.debugger",
    "sqlite3",
    "tornado.platform.asyncio",
    "regent",
    "regent_history",
    "regent_remount",
)


class SpareKernelApp(IPKernelApp):
    _is_assigned = False

    def load_config_file(self, *args: Any, **kwargs: Any) -> None:
        if self._is_assigned:
            super().load_config_file(*args, **kwargs)

    def init_connection_file(self) -> None:
        """The first step of `initialize` that depends on the notebook."""
        for name in PRELOADED:
            # The user's IPython may lack it.
            with suppress(ImportError):
                importlib.import_module(name)
        localinterfaces.local_ips()
        ipython_paths.cache_lookups()
        launcher = importlib.util.find_spec("ipykernel_launcher")
        order = json.loads(sys.stdin.buffer.read() or sys.exit())
        with open(os.devnull) as nothing:
            os.dup2(nothing.fileno(), 0)
        os.environ.update(order["env"])
        os.chdir(order["cwd"])
        os.environ["PWD"] = os.getcwd()
        sys.argv = [str(launcher and launcher.origin), *order["arguments"]]
        importlib.invalidate_caches()
        self._is_assigned = True
        self.load_config_file()
        # The command line overrides the files.
        self.parse_command_line(sys.argv[1:])
        super().init_connection_file()


if __name__ == "__main__":
    SpareKernelApp.launch_instance([])
