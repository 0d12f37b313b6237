"""Adapts libraries that have no setting for what they need in a container, when the notebook's Python first imports them."""

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

# Importing `typing` or `collections` would slow down the start of every Python.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence

# For each module, the module and the name of the function that gets it once it has loaded.
ADAPTERS = {
    "jupyter_core.paths": ("regent_jupyter.packages.jupyter", "find_image"),
    "asyncssh.connection": ("regent_jupyter.ssh.libraries", "adapt_asyncssh"),
    "paramiko.client": ("regent_jupyter.ssh.libraries", "adapt_paramiko"),
    "distributed.deploy.ssh": ("regent_jupyter.dashboards.dask", "adapt_ssh_cluster"),
}


class Finder:
    def find_spec(self, name: str, path: "Sequence[str] | None" = None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path, target) if name in ADAPTERS else None
        if spec is None or spec.loader is None:
            return None
        load = spec.loader.exec_module

        def load_and_adapt(module: ModuleType) -> None:
            load(module)
            # The modules of a ZIP archive share one loader.
            if module.__name__ == name:
                source, function = ADAPTERS[name]
                getattr(import_module(source), function)(module)

        spec.loader.exec_module = load_and_adapt
        return spec


def install() -> None:
    sys.meta_path.insert(0, Finder())
