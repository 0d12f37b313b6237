"""
Kernels that begin at once: this process has done all that a kernel does before it matters which one it is, and forks one for each line
that it reads; see regent_provisioner.py. What belongs to the user (settings, history) is read in the kernel, after the fork.
"""

import gc
import importlib
import json
import os
import sys
import time

if __name__ == "__main__":
    # As ipykernel_launcher does: not from the folder in which it happens to be.
    del sys.path[0]

# A kernel imports these only when its shell begins: most of what is left to do then.
import IPython.core.completerlib
import IPython.core.logger
import IPython.core.oinspect
import IPython.extensions.storemagic
import faulthandler
import ipykernel.debugger
import sqlite3
import tornado.platform.asyncio
from ipykernel.kernelapp import IPKernelApp
from jupyter_client import localinterfaces

import regent
import regent_history
import regent_ipython_paths
import regent_remount


def next_kernel():
    """
    Returns, in the kernel that was forked for a line, what that says and where its process id is to be written. The server itself goes on
    reading, and ends with its input.
    """
    gc.freeze()
    for line in sys.stdin.buffer:
        child = os.fork()
        if child:
            os.waitpid(child, 0)
            continue
        child = os.getpid()
        if os.fork():
            os._exit(0)
        # An orphan goes to Jupyter, which waits for it as for any kernel that it started itself.
        while os.getppid() == child:
            time.sleep(0.001)
        os.setsid()
        asker = os.dup(1)
        os.dup2(2, 1)
        os.dup2(os.open(os.devnull, os.O_RDONLY | os.O_CLOEXEC), 0)
        return json.loads(line), asker
    sys.exit()


class ForkedKernelApp(IPKernelApp):
    _is_forked = False
    _asker = None

    def load_config_file(self, *args, **kwargs):
        if self._is_forked:
            super().load_config_file(*args, **kwargs)

    def init_connection_file(self):
        """The first step of IPKernelApp.initialize() that depends on which kernel this is."""
        # Looks them up once a process, which takes a while.
        localinterfaces.local_ips()
        regent_ipython_paths.cache_lookups()
        kernel, self._asker = next_kernel()
        os.environ.clear()
        os.environ.update(kernel["env"])
        os.chdir(kernel["cwd"])
        sys.argv = kernel["argv"]
        importlib.invalidate_caches()
        self._is_forked = True
        self.load_config_file()
        # After the files: what the command line says has the last word.
        self.parse_command_line(sys.argv[1:])
        super().init_connection_file()

    def write_connection_file(self, **kwargs):
        """The first step after its ports are open. A client that connects earlier tries again only after 100 ms or more."""
        super().write_connection_file(**kwargs)
        self._tell()

    def initialize(self, argv=None):
        try:
            super().initialize(argv)
        finally:
            # Jupyter learns of the end of a kernel that cannot begin as of any other's.
            self._tell()

    def _tell(self):
        if self._asker is not None:
            os.write(self._asker, b"%d\n" % os.getpid())
            os.close(self._asker)
            self._asker = None


if __name__ == "__main__":
    ForkedKernelApp.launch_instance([])
