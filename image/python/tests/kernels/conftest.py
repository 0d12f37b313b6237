# The star import registers the hooks that run async tests, for this folder only.
from pytest_jupyter.jupyter_core import *  # noqa: F403
