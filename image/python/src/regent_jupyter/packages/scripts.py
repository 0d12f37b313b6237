"""
Restarts a console script of the image, such as ipython or jupyter-nbconvert, on the notebook's Python, which has both the image's packages
and the user's. The image's regent_scripts.pth imports this module.
"""

import os
import sys

from . import layout

# These describe or run Jupyter's server, which has only the image's packages.
_SERVER_SCRIPTS = ("jlpm", "jupyter-lab", "jupyter-labextension", "jupyter-labhub", "jupyter-notebook", "jupyter-server")


def _is_redirected() -> bool:
    # That Python reads the share, and root must not run the user's code.
    if "REGENT_WITHOUT_SHARE" in os.environ or not os.access(layout.PYTHON, os.X_OK) or os.stat(layout.LOCAL).st_uid != os.geteuid():
        return False
    return os.path.basename(sys.argv[0]) not in _SERVER_SCRIPTS


if _is_redirected():
    os.execv(layout.PYTHON, [layout.PYTHON, *sys.orig_argv[1:]])
