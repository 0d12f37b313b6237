"""The state of the share. While its mount is dead or absent, every file looks missing or forbidden."""

import errno
import os
import stat
import time
from collections.abc import Generator
from contextlib import contextmanager

SHARE = "/mnt/regent/share"
HOME = "/shared/home"
# With `notebook-dir`, a folder of the host is mounted here, and /shared/notebooks links to it. Otherwise it does not exist.
NOTEBOOK_DIR = "/mnt/regent/notebook-dir"
# The folder's paths on the host, and its owner's groups (src/modes/local/notebook-dir/mount.ts).
NOTEBOOK_DIR_DESCRIPTION = f"{NOTEBOOK_DIR}.json"
# Exists while a local cluster blocks the users' writes to a full disk (src/modes/local/share/write-block.ts).
DISK_FULL = "/mnt/regent/disk-full"
# An evicted CephFS client fails with ESHUTDOWN until it is killed.
DEAD_MOUNT = {errno.ENOTCONN, errno.ESHUTDOWN, errno.ECONNABORTED, errno.ESTALE}
OUTAGES = {*DEAD_MOUNT, errno.EIO}
RETRY_S = 0.25


def is_outage(error: BaseException) -> bool:
    """Whether the share has failed as a whole. Call it promptly: the meaning of EACCES depends on the current mount."""
    return isinstance(error, OSError) and (error.errno in OUTAGES or (error.errno == errno.EACCES and _is_unmounted()))


def _is_unmounted() -> bool:
    """The bare mount point of Regent's own storage has mode 000."""
    try:
        return stat.S_IMODE(os.stat(SHARE).st_mode) == 0
    except OSError as error:
        return error.errno in OUTAGES


@contextmanager
def suppress_unless_outage(*kinds: type[Exception]) -> Generator[None]:
    try:
        yield
    except kinds as error:
        if is_outage(error):
            raise


def reserved_bytes() -> int:
    """Returns how much of the share's free space belongs to the cluster. It is 0 unless the users' writes are blocked."""
    try:
        with open(DISK_FULL, "rb") as flag:
            return int(flag.read() or 1)
    except FileNotFoundError:
        return 0


def require_space(target: str) -> None:
    """Raises OSError with ENOSPC if the users' writes are blocked, and `target` is on the share's disk."""
    if os.path.exists(DISK_FULL) and os.stat(os.path.dirname(target)).st_dev == os.stat(HOME).st_dev:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), target)


def wait_for_mount(timeout_s: float) -> None:
    """Blocks until the share responds. Raises the last OSError if the outage lasts."""
    deadline = time.monotonic() + timeout_s
    while True:
        try:
            # A stat would be answered from the cache.
            os.close(os.open(HOME, os.O_RDONLY | os.O_DIRECTORY))
            return
        except OSError as error:
            if not is_outage(error):
                return
            if time.monotonic() > deadline:
                raise
        time.sleep(RETRY_S)
