"""
Caches IPython's directory lookups in the spare kernel. A starting kernel repeats them, and on the share every path component of every call
is a network round trip.
"""

import os
from collections.abc import Callable

from IPython.core import interactiveshell

from regent_jupyter.container.stale_mount import SHARE


def _environment() -> list[str | None]:
    return [os.environ.get(name) for name in ("HOME", "IPYTHONDIR", "IPYTHON_DIR", "XDG_CONFIG_HOME")]


def _cached(lookup: Callable[[], str]) -> Callable[[], str]:
    environment, path = _environment(), lookup()
    # While the share is unavailable IPython falls back to a temporary directory.
    if not path.startswith(f"{SHARE}/"):
        return lookup
    return lambda: path if _environment() == environment else lookup()


def cache_lookups() -> None:
    for name in ("get_home_dir", "get_ipython_dir"):
        if lookup := getattr(interactiveshell, name, None):
            setattr(interactiveshell, name, _cached(lookup))
