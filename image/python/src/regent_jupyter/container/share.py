"""The state of the share. A dead mount makes every file look missing until it is mounted again."""

import errno
import os
import time

HOME = "/shared/home"
# With `notebook-dir`, a folder of the host is mounted here, and /shared/notebooks links to it. Otherwise it does not exist.
NOTEBOOK_DIR = "/mnt/regent/notebook-dir"
# The folder's paths on the host, and its owner's groups (src/modes/local/notebook-dir/mount.ts).
NOTEBOOK_DIR_DESCRIPTION = f"{NOTEBOOK_DIR}.json"
# Exists while a local cluster blocks the users' writes to a full disk (src/modes/local/share/write-block.ts).
DISK_FULL = "/mnt/regent/disk-full"
OUTAGES = {errno.ENOTCONN, errno.ECONNABORTED, errno.EIO, errno.ESTALE}
RETRY_S = 0.25


def is_outage(error: BaseException) -> bool:
    return isinstance(error, OSError) and error.errno in OUTAGES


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
