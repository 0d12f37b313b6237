"""Jupyter runs on the image's Python, so it must be told where packages install their data and configuration."""

from jupyter_core import paths

from . import layout


def _prepend(folders: list[str], folder: str) -> None:
    if folder not in folders:
        folders.insert(0, folder)


def find_data() -> None:
    """Kernelspecs, prebuilt extensions and templates."""
    _prepend(paths.ENV_JUPYTER_PATH, f"{layout.VENV}/share/jupyter")


def find_config() -> None:
    """The server calls this only after it has started, so that a package cannot keep it from starting in every container."""
    _prepend(paths.ENV_CONFIG_PATH, f"{layout.VENV}/etc/jupyter")
