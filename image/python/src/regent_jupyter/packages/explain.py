"""Imported by the environment's regent.pth, once pip is on the path. `site` may read that file twice, but an import runs once."""

import sys

if "pip" in sys.orig_argv:
    import regent_pip

    regent_pip.explain()
