"""
Forks a kernel for each JSON line on standard input, and prints its process id. Importing ipykernel once saves a second for each kernel.

It runs on every Python that the tests use, and inside the node image.
"""

import json
import os
import signal
import socket
import sys
import warnings
from pathlib import Path

# As in ipykernel_launcher, nothing is imported from the script's folder.
del sys.path[0]

import ipykernel.debugger  # noqa: E402, F401
from ipykernel.kernelapp import IPKernelApp  # noqa: E402
from IPython.core import application  # noqa: E402


def redirect_paths(root):
    """Loads the checkout's modules and IPython configuration, with the folder `root` in place of a container's file system."""
    image = Path(__file__).parents[3]
    sys.path += [str(image / folder) for folder in ("python/src", "python/forwarding", "rootfs/usr/lib/regent/python")]
    application.SYSTEM_CONFIG_DIRS[:] = [str(image / "rootfs/etc/ipython")]
    import regent
    import regent_history
    from regent_checkpoint import startup

    regent.FOLDER, regent.SETTING = root / regent.FOLDER.relative_to("/"), root / regent.SETTING.relative_to("/")
    startup.IMAGE_PACKAGES = f"{root}{startup.IMAGE_PACKAGES}"
    for function in (regent_history.database, regent_history.load_ipython_extension):
        function.__defaults__ = tuple(f"{root}{path}" for path in function.__defaults__)


def run_kernel(order):
    os.setsid()
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    os.environ.update(order["environment"])
    os.chdir(os.environ["HOME"])
    socket.gethostname = lambda: order["hostname"]
    if order["root"] != "/":
        redirect_paths(Path(order["root"]))
    exec(order["prelude"], {})
    # With a parent handle, the kernel exits when the launcher does.
    sys.argv[1:] = ["-f", order["connection"], f"--IPKernelApp.parent_handle={os.getppid()}"]
    IPKernelApp.launch_instance()


if __name__ == "__main__":
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    for line in sys.stdin:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            pid = os.fork()
        if pid == 0:
            run_kernel(json.loads(line))
            break
        print(pid, flush=True)
