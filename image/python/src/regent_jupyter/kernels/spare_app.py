"""ipykernel's application, paused before the first step of `initialize` that depends on the notebook. See spare.py."""

import importlib
import importlib.util
import inspect
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any, override

from ipykernel.kernelapp import IPKernelApp
from jupyter_client import localinterfaces
from traitlets.config import Config

from regent_jupyter.upstream.patch import UnknownVersionError

from . import ipython_paths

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
    "regent_checkpoint.session",
    "regent_history",
    "regent_jupyter.container.remount",
    "regent_jupyter.container.kernel_threads",
    "regent_jupyter.container.refusals",
)
# What `IPKernelApp.initialize` may use before the pause. None of it depends on the notebook. The first was removed in 7.4.
EARLY_NAMES = {"_init_asyncio_patch", "super", "initialize", "subapp", "init_pdb", "init_blackhole"}


def check_order() -> None:
    """Raises UnknownVersionError if ipykernel would never pause, or would first take a step that may need the notebook."""
    # A code object lists names in the order of their first use.
    names = inspect.unwrap(IPKernelApp.initialize).__code__.co_names
    if "init_connection_file" not in names:
        raise UnknownVersionError("IPKernelApp.initialize does not call init_connection_file")
    if early := [name for name in names[: names.index("init_connection_file")] if name not in EARLY_NAMES]:
        raise UnknownVersionError(f"IPKernelApp.initialize uses {', '.join(early)} before init_connection_file")


class SpareKernelApp(IPKernelApp):
    # Blocks until the kernel has a notebook, and returns its arguments.
    take_order: Callable[[], list[str]]
    is_configured = False
    _is_assigned = False

    @override
    def load_config_file(self, *args: Any, **kwargs: Any) -> None:
        if self._is_assigned:
            super().load_config_file(*args, **kwargs)

    @override
    def init_connection_file(self) -> None:
        for name in PRELOADED:
            # The user's IPython may lack it.
            with suppress(ImportError):
                importlib.import_module(name)
        localinterfaces.local_ips()
        ipython_paths.cache_lookups()
        launcher = importlib.util.find_spec("ipykernel_launcher")
        sys.argv = [str(launcher and launcher.origin), *self.take_order()]
        importlib.invalidate_caches()
        self._is_assigned = True
        self.load_config_file()
        # The command line overrides the files.
        self._apply_arguments(sys.argv[1:])
        self.is_configured = True
        super().init_connection_file()

    def _apply_arguments(self, arguments: list[str]) -> None:
        """Applies the command line. The usual one needs no parser, which is slow to build and causes a lookup on the share."""
        match arguments:
            case ["-f", file]:
                self.argv = arguments
                self.update_config(Config({"IPKernelApp": {"connection_file": file}}))
            case _:
                self.parse_command_line(arguments)
