"""
Checkpoints of a kernel's variables.

After a cell, threads of the kernel pickle the values (capture.py) and write a *snapshot* (writer.py). Before the cell returns, the kernel
writes a small *head* that says which names it may have changed (changes.py). A restore compares the two, and withholds every value that
may be older than the last finished cell. Unless someone has asked for the save, it runs no unknown code (hooks.py).

Stored pickles name the `make_*` and `set_*` functions of this package, so their names and signatures are part of the stored format.
The package also runs in users' own environments, so it is limited to Python 3.10. upstream.py lists the internals of other packages that
it relies on.

May import: container.share, packages.search_path, regent.
"""

from .startup import start


def load_ipython_extension(shell: object) -> None:
    start(shell)
