"""The `sys.path` of a stored checkpoint may name the user's packages by their old folder."""

import sys

from . import layout

_LOCAL, _OLD = (f"{venv}/{layout.SITE_PACKAGES}" for venv in (layout.VENV, layout.OLD_VENV))


def from_stored(path: list[str]) -> list[str]:
    """The old folder stays only while this process has it too, which is until the migration."""
    positions = [k for k, entry in enumerate(path) if entry in (_LOCAL, _OLD)]
    if sys.prefix != layout.VENV or not positions:
        return path
    folders = [_LOCAL, _OLD] if _OLD in sys.path else [_LOCAL]
    return path[: positions[0]] + folders + [entry for entry in path[positions[0] :] if entry not in (_LOCAL, _OLD)]
