"""XDG_CACHE_HOME is on the container's disk. A folder in ~/.cache on the share is linked into it, so that downloads outlive a container."""

import os
from contextlib import suppress
from pathlib import Path

from . import layout

# Hugging Face and PyTorch have variables of their own, which need no folder in advance.
_DOWNLOADS = ("whisper", "ms-playwright")
# A share may still have these. They are cheap to rebuild, and slow to use there.
_REBUILT = {"pip", "uv", "matplotlib", "fontconfig", "jedi", "parso", "black", "pylint", "ipython", "numba", "go-build", "regent-bytecode"}


def link_downloads() -> None:
    shared, local = Path(layout.HOME, ".cache"), Path(layout.CACHE)
    for folder in (shared, *(shared / name for name in _DOWNLOADS)):
        with suppress(FileExistsError):
            folder.mkdir()
    local.mkdir(exist_ok=True)
    with os.scandir(shared) as entries:
        names = {entry.name for entry in entries if entry.is_dir()} - _REBUILT
    for link in local.iterdir():
        if link.name not in names and link.is_symlink() and link.readlink() == shared / link.name:
            link.unlink()
    for name in names:
        with suppress(FileExistsError):
            (local / name).symlink_to(shared / name)
