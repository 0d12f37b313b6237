"""Where the packages are, and whether the local copy is current. Every Python process imports this, so it imports little."""

import errno
import fcntl
import os
import sys

# Lets a folder stand for a container's root.
ROOT = os.environ.get("REGENT_PACKAGES_ROOT", "")
SITE_PACKAGES = f"lib/python3.{sys.version_info.minor}/site-packages"
IMAGE = f"{ROOT}/opt/jupyter"
IMAGE_PYTHON = f"{IMAGE}/bin/python"
IMAGE_PACKAGES = f"{IMAGE}/{SITE_PACKAGES}"
MODULES = __file__.rsplit("/", 3)[0]
PROGRAMS = f"{os.path.dirname(MODULES)}/bin"

HOME = f"{ROOT}/shared/home"
SHARE_PATHS = (f"{ROOT}/shared/", f"{ROOT}/mnt/regent/share/", f"{ROOT}/mnt/regent/notebook-dir/")
STORE = f"{HOME}/.packages"
MANIFEST = f"{STORE}/manifest.json"
# Holds pip.conf and editable checkouts, and perhaps the stored packages that migration.py copies.
OLD_VENV = f"{HOME}/python"

LOCAL = f"{ROOT}/opt/packages"
VENV = f"{LOCAL}/python"
PYTHON = f"{VENV}/bin/python"
# A copy of the manifest that VENV matches.
APPLIED = f"{LOCAL}/manifest.json"
# Exists while VENV may be half changed. A running installer holds a lock on it.
UNFINISHED = f"{LOCAL}/unfinished"
CACHE = f"{ROOT}/home/regent/.cache"

# Set for an installer and its children, which must not wait for their own locks.
INSTALLING = "REGENT_INSTALLING"
_READ_ATTEMPTS = 5


def command(*arguments: str) -> list[str]:
    """regent-packages runs on the system's interpreter, which no package can break."""
    return [f"{PROGRAMS}/regent-packages", *arguments]


def read(path: str) -> bytes:
    """Empty if the file is missing."""
    try:
        with open(path, "rb", buffering=0) as file:
            return file.readall()
    except FileNotFoundError:
        return b""


def read_manifest() -> bytes:
    """Empty before the first install. Raises OSError if the share is unavailable."""
    attempts = 0
    while True:
        try:
            with open(MANIFEST, "rb", buffering=0) as file:
                return file.readall()
        except OSError as error:
            if error.errno == errno.ENOENT and error.filename:
                # Without a mount, every file looks missing.
                os.stat(HOME)
                return b""
            # Another container has just replaced it.
            if error.errno not in (errno.ESTALE, errno.ENOENT) or (attempts := attempts + 1) == _READ_ATTEMPTS:
                raise


def is_locked(path: str) -> bool:
    with open(path, "rb") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def is_current(manifest: bytes) -> bool:
    """An install that is running here does not count, because its imports must not wait for it."""
    try:
        if not is_locked(UNFINISHED):
            return False
    except FileNotFoundError:
        pass
    return read(APPLIED) == manifest


def is_installer(program: str, arguments: list[str]) -> bool:
    """Whether this module or script may change packages. A false positive only takes the lock."""
    name = os.path.basename(program)
    if name == "uv":
        return "pip" in arguments and not {"install", "uninstall", "sync"}.isdisjoint(arguments)
    is_pip = name.rstrip("0123456789.") in ("pip", "pip.__main__", "__pip-runner__.py")
    return is_pip and not {"install", "uninstall"}.isdisjoint(arguments)
