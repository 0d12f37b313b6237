"""
A kernel that has done everything that does not depend on its notebook, and reads the rest from standard input; see
supervisor/launcher.py. The user's settings and history are read after that.

The user may have replaced ipykernel or IPython. If the preloading does not fit their versions, this process becomes a plain kernel.
"""

import functools
import json
import os
import sys

# As in ipykernel_launcher, nothing is imported from the working directory.
del sys.path[0]


@functools.cache
def take_order() -> list[str]:
    """Waits for the supervisor's order, and applies its environment and folder. Returns the kernel's arguments."""
    order = json.loads(sys.stdin.buffer.read() or sys.exit())
    with open(os.devnull) as nothing:
        os.dup2(nothing.fileno(), 0)
    os.environ.update(order["env"])
    os.chdir(order["cwd"])
    os.environ["PWD"] = os.getcwd()
    return order["arguments"]


def settle_temporary_folder() -> None:
    """ipykernel needs the folder's name for every cell, and `tempfile` finds it by writing, which fails once the disk is full."""
    import tempfile

    try:
        tempfile.gettempdir()
    except FileNotFoundError:
        tempfile.tempdir = os.environ.get("TMPDIR", "/tmp")


def main() -> None:
    app = None
    try:
        from .spare_app import SpareKernelApp, check_order

        check_order()
        app = SpareKernelApp.instance()
        app.take_order = take_order
        app.initialize([])
    except Exception as error:
        # From that step on, a plain kernel runs the same code.
        if app is not None and app.is_configured:
            raise
        arguments = take_order()
        print(f"regent: cannot preload this version of ipykernel, so kernels start more slowly: {error}", file=sys.stderr, flush=True)
        os.execv(sys.executable, [sys.executable, "-m", "ipykernel_launcher", *arguments])
    settle_temporary_folder()
    app.start()


if __name__ == "__main__":
    main()
