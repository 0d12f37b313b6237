"""Jupyter's libraries search only the environment of the Python that runs them. These functions add the other one."""

from types import ModuleType

from jupyter_core import paths

from regent_jupyter.upstream.patch import replace

from . import layout


def _prepend(folders: list[str], folder: str) -> None:
    if folder not in folders:
        folders.insert(0, folder)


def find_data() -> None:
    """The user's kernelspecs, prebuilt extensions and templates, for the image's Python."""
    _prepend(paths.ENV_JUPYTER_PATH, f"{layout.VENV}/share/jupyter")


def find_config() -> None:
    """The server calls this only after it has started, so that a package cannot keep it from starting in every container."""
    _prepend(paths.ENV_CONFIG_PATH, f"{layout.VENV}/etc/jupyter")


def find_image(_paths: ModuleType) -> None:
    """The image's data and configuration, for the notebook's Python. The order of the folders is the same as in the server."""
    _prepend(paths.SYSTEM_JUPYTER_PATH, f"{layout.IMAGE}/share/jupyter")
    _prepend(paths.SYSTEM_CONFIG_PATH, f"{layout.IMAGE}/etc/jupyter")
    is_set = paths.envset
    # Otherwise a package's python3 kernelspec would hide one that the user has installed from another environment.
    replace(paths, "prefer_environment_over_user", lambda: bool(is_set("JUPYTER_PREFER_ENV_PATH")))
