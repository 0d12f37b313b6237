"""The files that viewers may read, in Jupyter and through a report."""

import os

from . import data


def is_visible(root: str, path: str) -> bool:
    """Returns False if the path leads to a hidden file, or out of the root, as a link to /shared/home does. Blocks on the share."""
    try:
        if data.locate(root, path):
            return False
        relative = os.path.relpath(os.path.realpath(os.path.join(root, path.strip("/"))), os.path.realpath(root))
    except (OSError, ValueError):
        return False
    # Jupyter resolves ".." before it follows links, so the path itself must have none.
    return "/." not in f"/{path}" and (relative == "." or "/." not in f"/{relative}")
