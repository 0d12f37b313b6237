"""Lists, renames and removes files and folders, without following links. A failure of the share never counts as a missing file."""

import ctypes
import errno
import os
import re
import shutil
import stat
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, contextmanager, suppress

from .access import Access, grant

_AT_FDCWD = -100
_RENAME_NOREPLACE, _RENAME_EXCHANGE = 1, 2
# An odd number, so that the other program's file ends in place even if an exchange itself changes a status.
_PUT_BACK_ATTEMPTS = 9
_NFS_PLACEHOLDER = re.compile(r"\.nfs[0-9a-f]{24}")
_libc = ctypes.CDLL(None, use_errno=True)


def os_error(code: int, path: str) -> OSError:
    return OSError(code, os.strerror(code), path)


def status_of(path: str) -> os.stat_result | None:
    """Returns the status of a file or link, or None if there is none."""
    try:
        return os.lstat(path)
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ENAMETOOLONG):
            raise
        return None


def is_unchanged(before: os.stat_result | None, after: os.stat_result | None) -> bool:
    """Whether both describe the same state of one file. The ctime does not count, because a new link changes it."""
    fields = ("st_ino", "st_size", "st_mtime_ns", "st_mode", "st_uid", "st_gid")
    return before is not None and after is not None and all(getattr(before, name) == getattr(after, name) for name in fields)


def walk(top: str) -> Iterator[tuple[str, os.stat_result]]:
    """Yields `top` and everything below it, and each folder before it is listed. Skips what another program removes meanwhile."""
    paths = [top]
    while paths:
        if status := status_of(path := paths.pop()):
            yield path, status
            if stat.S_ISDIR(status.st_mode):
                with suppress(FileNotFoundError, NotADirectoryError):
                    paths.extend(os.path.join(path, name) for name in os.listdir(path))


def rename_new(source: str, target: str) -> None:
    """Renames, but raises FileExistsError instead of replacing anything."""
    if _libc.renameat2(_AT_FDCWD, os.fsencode(source), _AT_FDCWD, os.fsencode(target), _RENAME_NOREPLACE) == 0:
        return
    if (code := ctypes.get_errno()) != errno.EINVAL:
        raise os_error(code, target)
    # CephFS and NFS lack the flag. The kernel reports that only after it has found the name free.
    os.rename(source, target)


def replace_unchanged(source: str, target: str, expected: os.stat_result) -> bool:
    """
    Renames `source` over `target`, and returns True. If `target` no longer has the expected status, it stays, and the caller must discard
    `source`. A file system that cannot exchange two names, such as NFS, replaces it unconditionally.
    """
    placed = os.lstat(source)
    try:
        _exchange(source, target)
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
        os.replace(source, target)
        return True
    if is_unchanged(expected, taken := os.lstat(source)):
        os.unlink(source)
        return True
    # Putting the other program's file back can displace a still newer one.
    for _ in range(_PUT_BACK_ATTEMPTS):
        _exchange(source, target)
        expected, placed, taken = placed, taken, os.lstat(source)
        if is_unchanged(expected, taken):
            break
    return False


def _exchange(source: str, target: str) -> None:
    # inotify reports two moves, in the order of the arguments. If the target left last, a file watcher would take it for deleted.
    if _libc.renameat2(_AT_FDCWD, os.fsencode(target), _AT_FDCWD, os.fsencode(source), _RENAME_EXCHANGE) != 0:
        raise os_error(ctypes.get_errno(), target)


def require_writable(folder: str) -> None:
    """Raises OSError unless names can be added to the folder. os.access() would report a failure of the share as a denial."""
    if _libc.access(os.fsencode(folder or "."), os.W_OK | os.X_OK) != 0:
        raise os_error(ctypes.get_errno(), folder)


def require_removable(top: str, is_copied: bool = False) -> None:
    """Raises PermissionError if `remove_tree` would fail halfway, or if a file that must first be copied is unreadable."""
    require_writable(parent := os.path.dirname(top))
    folders = {parent: os.stat(parent)}
    with ExitStack() as undo:
        for path, status in walk(top):
            folder = folders[parent := os.path.dirname(path)]
            if folder.st_uid != os.geteuid():
                require_writable(parent)
                if folder.st_mode & stat.S_ISVTX and status.st_uid != os.geteuid():
                    raise os_error(errno.EPERM, path)
            if stat.S_ISDIR(status.st_mode):
                folders[path] = status
                undo.enter_context(_unlocked(path, status, stat.S_IRUSR | stat.S_IXUSR))
            elif is_copied and stat.S_ISREG(status.st_mode) and not os.access(path, os.R_OK):
                raise os_error(errno.EACCES, path)


def unlock(path: str, status: os.stat_result, permissions: int = stat.S_IRWXU) -> bool:
    """Adds permissions to a folder of this user, and returns whether it lacked any. Archives and package caches have read-only folders."""
    if is_locked := stat.S_ISDIR(status.st_mode) and status.st_uid == os.geteuid() and status.st_mode & permissions != permissions:
        os.chmod(path, status.st_mode | permissions)
    return is_locked


@contextmanager
def _unlocked(path: str, status: os.stat_result, permissions: int) -> Generator[None]:
    was_locked = unlock(path, status, permissions)
    try:
        yield
    finally:
        if was_locked:
            os.chmod(path, status.st_mode)


def remove_if_present(path: str) -> None:
    """Removes a file or folder, also from a read-only folder of this user."""
    with suppress(FileNotFoundError), _unlocked(parent := os.path.dirname(path), os.stat(parent), stat.S_IWUSR):
        remove_tree(path)


def is_placeholder(path: str) -> bool:
    """Whether this is the name under which an NFS client keeps a deleted file until its last descriptor is closed."""
    return _NFS_PLACEHOLDER.fullmatch(os.path.basename(path)) is not None


def remove_tree(top: str) -> None:
    """On NFS, the placeholders of open files remain, and so do their folders."""
    try:
        _remove_unlocking(top)
    except OSError as error:
        if error.errno not in (errno.EBUSY, errno.ENOTEMPTY) or not any(is_placeholder(path) for path, _ in walk(top)):
            raise
        _unlock_all(top)
        shutil.rmtree(top, ignore_errors=True)
        if not all(is_placeholder(path) or stat.S_ISDIR(status.st_mode) for path, status in walk(top)):
            raise


def _remove_unlocking(top: str) -> None:
    if not stat.S_ISDIR(os.lstat(top).st_mode):
        return os.unlink(top)
    try:
        shutil.rmtree(top)
    except PermissionError:
        _unlock_all(top)
        shutil.rmtree(top)


def _unlock_all(top: str) -> None:
    for path, status in walk(top):
        unlock(path, status)


@contextmanager
def creating_parents(path: str, access_for: Callable[[str], Access | None] = lambda _: None) -> Generator[None]:
    """Creates the missing folders above `path`, and removes them if the block fails. For None, a folder gets the default access."""
    if status_of(parent := os.path.dirname(path)):
        yield
        return
    access = access_for(parent)
    with creating_parents(parent, access_for):
        try:
            os.mkdir(parent, 0o700 if access else 0o777)
        except FileExistsError:
            # Another request or program has created it meanwhile, and decides on its access.
            yield
            return
        try:
            yield
        except BaseException:
            with suppress(OSError):
                os.rmdir(parent)
            raise
        if access:
            grant(parent, access._replace(mode=access.mode | stat.S_IRWXU))


def sync_path(path: str) -> None:
    # A path without read permission cannot be opened for fsync.
    with suppress(PermissionError):
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
