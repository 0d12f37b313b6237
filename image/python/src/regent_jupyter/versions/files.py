"""Space on the share, and the errors after which work goes on without the history."""

import errno
from collections.abc import Generator
from contextlib import contextmanager

from regent_jupyter.container.share import is_outage

BLOCK_BYTES = 4096


def is_unusable(error: OSError) -> bool:
    """Whether the store is full, or a user has locked it or put a file in its place. A retry would not help."""
    return is_full(error) or (isinstance(error, PermissionError | FileExistsError | NotADirectoryError) and not is_outage(error))


def is_full(error: BaseException | None) -> bool:
    """Whether the error or one of its causes is a lack of space."""
    return error is not None and (getattr(error, "errno", 0) in (errno.ENOSPC, errno.EDQUOT) or is_full(error.__cause__))


@contextmanager
def unless_full() -> Generator[None]:
    """Suppresses the error of a full share, on which versions must stay readable and removable. Use it for writes that can wait."""
    try:
        yield
    except OSError as error:
        if not is_full(error):
            raise


def stored_bytes(size: int) -> int:
    return max(size, BLOCK_BYTES)
