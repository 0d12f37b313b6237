"""Imported by the environment's regent.pth, once pip is on the path. `site` may read that file twice, but an import runs once."""

import sys


def _explain() -> None:
    import regent_pip

    try:
        regent_pip.explain()
        # regent_pip imports pip only for an install or a download, and hides its own failure to read pip's private settings.
        if "pip" in sys.modules:
            from pip._internal.configuration import Configuration
            from pip._internal.models.index import PyPI

            _ = Configuration._dictionary, PyPI.simple_url
    except Exception as error:
        print(f"regent: cannot read the settings of this version of pip, so network errors get no advice: {error}", file=sys.stderr)


if "pip" in sys.orig_argv:
    _explain()
