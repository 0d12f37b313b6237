"""
Makes the folder of `notebook-dir` behave in a container as it does on the host. Uses only the standard library.

May import: container.
"""
