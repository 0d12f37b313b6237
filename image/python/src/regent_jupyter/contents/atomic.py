"""
Replaces a file. Saves, uploads, copies, restores and kept outputs all end in `commit`, which alone decides how.

New content is staged and renamed over its target, so that a reader sees the old or the new content. The file is rewritten in place only
if its folder is read-only, or if a new file could not get its owner, group or ACL.
"""

import errno
import os
import stat
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from typing import IO, Any, NamedTuple

from regent_jupyter.container.share import is_outage, require_space

from .access import Access, access_from, attributes_of, grant, grant_exactly, set_user_attributes
from .staging import is_beside_target, retain, staged_path
from .stream import Content, busy_error, copy_into, pieces_of, write_pieces
from .trees import is_unchanged, os_error, rename_new, replace_unchanged, require_writable, status_of, sync_path

MAX_LINKS = 40
ATTEMPTS = 3


class Previous(NamedTuple):
    """A file that is about to be replaced."""

    file: str
    status: os.stat_result
    access: Access
    is_in_place: bool
    # Whether a hard link is as good as a copy, because no other name will lead to the content.
    can_link: bool


# Secures the previous content, and is called again if that changes meanwhile. Returns whether it keeps a hard link to the file for at
# least RETAIN_S. If it raises, nothing is replaced.
KeepPrevious = Callable[[Previous], bool]
# Called immediately before the replacement, and again if the file changes after that. If it raises, nothing is replaced.
Check = Callable[[], None]


def refuse_existing(previous: Previous) -> bool:
    """Raises FileExistsError. Pass it as the `KeepPrevious` of a write that must not replace a file."""
    raise os_error(errno.EEXIST, previous.file)


@contextmanager
def replacing(path: str) -> Generator[str]:
    """Like `replacement_file`, for a writer that needs an unused path."""
    target = writable_target(path)
    with staged_path(target) as staged:
        yield staged
        with open(staged, "rb") as file:
            commit(file, target)


@contextmanager
def replacement_file(
    path: str, encoding: str | None = None, access: Access | None = None, keep: KeepPrevious | None = None, check: Check | None = None
) -> Generator[IO[Any]]:
    """Yields a file whose content replaces `path` if the block succeeds. It is binary without an encoding. Follows symbolic links."""
    target, status = _writable_target(path)
    require_space(target)
    with staged_path(target, status.st_dev if status else None) as staged:
        # Beside its target, other users could open the file before it has its access. Elsewhere, the right mode saves a chmod.
        is_private = access or (status and is_beside_target(staged))
        mode = 0o600 if is_private else status.st_mode & 0o666 | 0o600 if status else 0o666
        with open(staged, "x" if encoding else "xb", encoding=encoding, opener=partial(os.open, mode=mode)) as file:
            yield file
            file.flush()
            commit(file, target, access, keep, check)


def writable_target(path: str) -> str:
    """Resolves a symbolic link. Raises OSError if the file may not be read and written, which a rename would not check."""
    return _writable_target(path)[0]


def _writable_target(path: str) -> tuple[str, os.stat_result | None]:
    """Resolves links and checks write access. Returns the target, and its status if it is a regular file."""
    target, status = _follow_links(path)
    if status is None:
        require_writable(os.path.dirname(target))
        return target, None
    if stat.S_ISDIR(status.st_mode):
        raise os_error(errno.EISDIR, path)
    # For the owner, the mode decides, which saves a request to the share.
    if not ((status.st_uid == os.geteuid() and status.st_mode & 0o600 == 0o600) or os.access(target, os.R_OK | os.W_OK)):
        raise os_error(errno.EACCES, path)
    return target, status if stat.S_ISREG(status.st_mode) else None


def _follow_links(path: str) -> tuple[str, os.stat_result | None]:
    """The target and its status, if it exists. os.path.realpath() would take a failure of the share for "no link"."""
    for _ in range(MAX_LINKS):
        try:
            status = os.lstat(path)
        except FileNotFoundError:
            return path, None
        if not stat.S_ISLNK(status.st_mode):
            return path, status
        path = os.path.join(os.path.dirname(path), os.readlink(path))
    raise os_error(errno.ELOOP, path)


def commit(
    staged: IO[Any], target: str, access: Access | None = None, keep: KeepPrevious | None = None, check: Check | None = None
) -> None:
    """
    Durably gives `target` the content of a staged file. An existing target keeps its attributes and, without `access`, its access.
    Raises OSError with EBUSY if another program keeps changing it.
    """
    written = os.fstat(descriptor := staged.fileno())
    if access:
        grant(descriptor, access)
    for attempt in range(ATTEMPTS):
        # The content that is kept, or checked, must be the one that is replaced.
        target, status = _follow_links(target)
        if status and not stat.S_ISREG(status.st_mode):
            return _write_to_device(staged.name, target, status)
        previous = status and _prepare(staged, os.fstat(descriptor) if attempt else written, target, status, keeps_access=not access)
        os.fsync(descriptor)
        if previous and not (keep and keep(previous)):
            if keep and not is_unchanged(status, status_of(target)):
                continue
            if not (previous.is_in_place or is_beside_target(staged.name)):
                retain(target)
        if check:
            check()
        if previous and previous.is_in_place:
            if _write_in_place(staged.name, written.st_size, previous):
                return
            continue
        if check and previous:
            if not replace_unchanged(staged.name, target, previous.status):
                check()
                break
        else:
            try:
                (os.replace if previous else rename_new)(staged.name, target)
            except FileExistsError:
                continue
        # Some network file systems ignore fsync on a folder, and commit a rename with its file.
        os.fsync(descriptor)
        sync_path(os.path.dirname(target))
        return
    raise busy_error()


def _prepare(staged: IO[Any], written: os.stat_result, target: str, status: os.stat_result, keeps_access: bool) -> Previous | None:
    """Gives the staged file the metadata of its target, and decides whether a rename will do. Returns None if the target is gone."""
    try:
        access = access_from(status, attributes := attributes_of(target))
    except FileNotFoundError:
        return None
    set_user_attributes(staged.fileno(), attributes)
    try:
        require_writable(os.path.dirname(target))
    except PermissionError as error:
        if is_outage(error):
            raise
        return Previous(target, status, access, is_in_place=True, can_link=False)
    is_in_place = keeps_access and not grant_exactly(staged.fileno(), written, access, may_have_acl=is_beside_target(staged.name))
    return Previous(target, status, access, is_in_place, can_link=not is_in_place and status.st_nlink == 1)


def _write_in_place(staged: str, size: int, previous: Previous) -> bool:
    """Overwrites a file, and undoes that after an error such as a full disk. Returns False if the file has changed since it was kept."""
    with (
        open(staged, "rb") as new,
        open(previous.file, "r+b", buffering=0) as file,
        staged_path(previous.file, previous.status.st_dev) as undo_path,
        open(undo_path, "x+b", buffering=0, opener=partial(os.open, mode=0o600)) as undo,
    ):
        # The file is truncated last, so only the range that is overwritten needs a backup.
        write_pieces(undo.fileno(), Content(file, min(size, previous.status.st_size)))

        def overwrite(source: IO[bytes], length: int) -> None:
            source.seek(0)
            file.seek(0)
            write_pieces(file.fileno(), pieces_of(source))
            os.ftruncate(file.fileno(), length)
            os.fsync(file.fileno())

        if is_current := is_unchanged(previous.status, status_of(previous.file)):
            try:
                overwrite(new, size)
            except OSError:
                overwrite(undo, previous.status.st_size)
                raise
            os.unlink(staged)
        os.unlink(undo_path)
    return is_current


def _write_to_device(staged: str, target: str, status: os.stat_result) -> None:
    """Writes through a link to a device such as /dev/null. A pipe is refused, because it would block."""
    if stat.S_ISFIFO(status.st_mode):
        raise os_error(errno.ENXIO, target)
    with open(target, "wb") as device:
        copy_into(staged, device)
    os.unlink(staged)
