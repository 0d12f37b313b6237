"""Says in plain words why `pip install` finds nothing, where no index of packages is reached. Called by regent_jupyter/packages/explain.py."""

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
        from regent_jupyter.container import refusals

        configuration = Configuration(isolated=False)
        configuration.load()
        set_values = {key.split(".")[-1]: value for _, values in configuration._dictionary.items() for key, value in _flat(values)}
        has_proxy = "proxy" in set_values or any(name.lower() in ("http_proxy", "https_proxy", "all_proxy") for name in os.environ)
        if (has_proxy and os.environ.get("no_proxy") != "*") or refusals.has_resolver(refusals.read_setting()):
            import atexit
            import time

            atexit.register(refusals.report, time.time())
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
        if (setting := refusals.read_setting())["entries"] == ["none"]:
            print(f"regent: To allow it, the operator runs: {refusals.command_to_allow([host], setting)}", file=sys.stderr, flush=True)
    except Exception:
        pass


def _flat(values):
    for key, value in values.items():
        if isinstance(value, dict):
            yield from value.items()
        else:
            yield key, value
