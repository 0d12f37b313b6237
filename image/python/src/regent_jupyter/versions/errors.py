"""Failures of the store as HTTP errors."""

import errno
from collections.abc import Generator
from contextlib import contextmanager

from tornado.web import HTTPError

from regent_jupyter.container.share import is_outage
from regent_jupyter.contents.paths import UNAVAILABLE

from .objects import DamagedError

STATUS_OF_ERRNO = {
    **dict.fromkeys((errno.ENAMETOOLONG, errno.ELOOP, errno.EXDEV), 400),
    **dict.fromkeys((errno.EACCES, errno.EPERM, errno.EROFS), 403),
    **dict.fromkeys((errno.EEXIST, errno.EISDIR, errno.ENOTDIR, errno.EBUSY), 409),
    errno.ENOENT: 404,
}


@contextmanager
def http_errors(action: str) -> Generator[None]:
    try:
        yield
    except DamagedError as error:
        raise HTTPError(410, f"Cannot {action}: the version has expired or is damaged") from error
    except OSError as error:
        if is_outage(error):
            raise HTTPError(500, UNAVAILABLE) from error
        raise HTTPError(STATUS_OF_ERRNO.get(error.errno or 0, 500), f"Cannot {action}: {error.strerror}") from error
