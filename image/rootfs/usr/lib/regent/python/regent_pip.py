"""Says in plain words why `pip install` finds nothing, where no index of packages is reached. Called by regent_packages/explain.py."""

import sys


def explain():
    words = sys.orig_argv
    if "pip" not in words or not {"install", "download"} & set(words) or {"--no-index", "--help", "-h"} & set(words):
        return
    try:
        import os
        import socket
        import urllib.parse

        from pip._internal.configuration import Configuration
        from pip._internal.models.index import PyPI

        configuration = Configuration(isolated=False)
        configuration.load()
        set_values = {key.split(".")[-1]: value for _, values in configuration._dictionary.items() for key, value in _flat(values)}
        if "proxy" in set_values or any(name.lower() in ("http_proxy", "https_proxy", "all_proxy") for name in os.environ):
            import atexit
            import time

            atexit.register(_explain_refusal, time.time())
            return
        url = set_values.get("index-url", PyPI.simple_url)
        for k, word in enumerate(words):
            if word in ("-i", "--index-url") and k + 1 < len(words):
                url = words[k + 1]
            elif word.startswith("--index-url="):
                url = word.partition("=")[2]
        host = urllib.parse.urlsplit(url).hostname
        if host is None:
            return
        socket.getaddrinfo(host, 443)
    except OSError as error:
        print(
            f"regent: this container reaches no index of packages ({host}: {error.strerror or error}). Packages that are not installed yet"
            " can come from a wheel in the shared folder: %pip install ./FILE.whl",
            file=sys.stderr,
            flush=True,
        )
    except Exception:
        pass


def _explain_refusal(since: float) -> None:
    """pip hides the egress proxy's refusal of an http:// index, and buries that of an https:// one in a warning."""
    import contextlib
    import os

    with contextlib.suppress(OSError), open("/run/regent/egress/refusal") as refusal:
        if os.fstat(refusal.fileno()).st_mtime >= since:
            print(refusal.read(), end="", file=sys.stderr, flush=True)


def _flat(values):
    for key, value in values.items():
        if isinstance(value, dict):
            yield from value.items()
        else:
            yield key, value
