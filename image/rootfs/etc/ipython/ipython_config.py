# For every kernel and terminal of IPython; see regent_history.py.
import sys

sys.path.append("/usr/lib/regent/python")
import regent
import regent_history

c.HistoryManager.hist_file = regent_history.database()
c.InteractiveShellApp.extensions = [
    "regent_history",
    "regent_jupyter.container.remount",
    "regent_jupyter.container.kernel_threads",
    "regent_jupyter.container.refusals",
    *regent.startup_extensions(),
]
# The user's configuration often replaces that list. An extension that is in both is loaded once.
c.InteractiveShellApp.extra_extensions = list(c.InteractiveShellApp.extensions)
