"""File operations that distinguish a missing file from a failure of the share."""

import errno
import os
from collections.abc import Generator
from contextlib import contextmanager

BLOCK_BYTES = 4096


def status_of(path: str) -> os.stat_result | None:
    """Does not follow a final link."""
    try:
        return os.lstat(path)
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ENAMETOOLONG):
            raise
        return None


def is_full(error: BaseException | None) -> bool:
    """Whether the error or one of its causes is a lack of space."""
    return error is not None and (getattr(error, "errno", 0) in (errno.ENOSPC, errno.EDQUOT) or is_full(error.__cause__))


@contextmanager
def unless_full() -> Generator[None]:
    """For writes that can wait: versions must stay readable and removable on a full share."""
    try:
        yield
    except OSError as error:
        if not is_full(error):
            raise


def stored_bytes(size: int) -> int:
    return max(size, BLOCK_BYTES)
