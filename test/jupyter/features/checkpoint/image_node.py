"""The container that container.sh has made. Its kernels use the image's own modules and paths, and run as the notebook user."""

import ctypes
import os
from pathlib import Path

from support.checkpoint_kernel import Launcher, Node

USER = 1000


def start_node():
    return Node(Path("/"), Launcher(user=USER))


def mount(source, target, kind="", options="", flags=0):
    os.makedirs(target, exist_ok=True)
    if ctypes.CDLL(None, use_errno=True).mount(*map(os.fsencode, (source, target, kind)), flags, options.encode()):
        raise OSError(ctypes.get_errno(), f"cannot mount {target}")


def equal(actual, expected):
    assert actual == expected, f"{actual!r} != {expected!r}"
