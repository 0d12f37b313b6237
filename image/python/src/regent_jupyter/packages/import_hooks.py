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


def _adapt(module: ModuleType) -> None:
    """The user chooses the library's version, so an adapter that does not fit must not fail the import."""
    source, function = ADAPTERS[module.__name__]
    try:
        getattr(import_module(source), function)(module)
    except Exception as error:
        library = module.__name__.partition(".")[0]
        print(f"regent: cannot adapt this version of {library} to the cluster, so it keeps its own defaults: {error}", file=sys.stderr)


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
                _adapt(module)

        spec.loader.exec_module = load_and_adapt
        return spec


def install() -> None:
    sys.meta_path.insert(0, Finder())
