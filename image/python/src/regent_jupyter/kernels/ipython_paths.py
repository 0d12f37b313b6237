"""
Caches IPython's directory lookups in the spare kernel. A starting kernel repeats them, and on the share every path component of every call
is a network round trip.
"""

import os
import sys
from collections.abc import Callable
from typing import Any

from IPython.core import interactiveshell

from regent_jupyter.container.share import SHARE
from regent_jupyter.upstream.patch import replace


def _environment() -> list[str | None]:
    return [os.environ.get(name) for name in ("HOME", "IPYTHONDIR", "IPYTHON_DIR", "XDG_CONFIG_HOME")]


def _cached(lookup: Callable[..., str]) -> Callable[..., str]:
    environment, path = _environment(), lookup()
    # While the share is unavailable IPython falls back to a temporary directory.
    if not path.startswith(f"{SHARE}/"):
        return lookup

    def cached(*args: Any, **kwargs: Any) -> str:
        return lookup(*args, **kwargs) if args or kwargs or _environment() != environment else path

    return cached


def cache_lookups() -> None:
    for name in ("get_home_dir", "get_ipython_dir"):
        try:
            replace(interactiveshell, name, _cached(getattr(interactiveshell, name)))
        except Exception as error:
            print(f"regent: cannot cache {name} of this version of IPython, so kernels start more slowly: {error}", file=sys.stderr)
