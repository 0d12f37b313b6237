"""
Atomic file replacement. New content is written in a staging folder on the share and renamed over its target, so a reader sees the old or
the new content, and a killed writer leaves nothing among the user's files.
"""

import errno
import os
import secrets
import shutil
import stat
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from queue import SimpleQueue
from typing import IO, Any

from regent_jupyter.container import name_cache
from regent_jupyter.container.share import is_outage

STAGING = "/shared/.jupyter/staging"
UPLOAD_PREFIX = "upload-"
MAX_LINKS = 40
UPLOAD_EXPIRY_S = 24 * 3600
# The first sweep leaves the share to the requests that waited for a failover.
FIRST_SWEEP_S, SWEEP_INTERVAL_S = 1, 3600
_OWN_PREFIX = f".~save-{secrets.token_hex(6)}-"
RETAIN_S = 2
# Links to replaced files, each with the monotonic time at which it is removed.
_retained: SimpleQueue[tuple[float, str]] = SimpleQueue()

# Called with a file and its status just before it is replaced, and with True if it is then rewritten in place. Returns whether it keeps
# a link to the file for at least RETAIN_S.
KeepPrevious = Callable[[str, os.stat_result, bool], bool]
# Called immediately before the rename. If it raises, nothing is replaced.
Check = Callable[[], None]


def staging_folder(target: str, device: int | None = None) -> str:
    """A folder from which a rename reaches `target`: STAGING, or the target's own folder if that is on another file system."""
    parent = os.path.dirname(target)
    device = os.stat(parent).st_dev if device is None else device
    with suppress(OSError):
        try:
            staging = os.stat(STAGING)
        except FileNotFoundError:
            os.makedirs(STAGING, mode=0o700)
            staging = os.stat(STAGING)
        is_writable = (staging.st_uid == os.geteuid() and staging.st_mode & stat.S_IWUSR) or os.access(STAGING, os.W_OK)
        if is_writable and staging.st_dev == device:
            return STAGING
    return parent


@contextmanager
def staged_path(target: str, device: int | None = None) -> Generator[str]:
    """Yields an unused path at which to build `target`. Removes what is there if the block fails. Its `device` saves a lookup."""
    path = os.path.join(staging_folder(target, device), _OWN_PREFIX + secrets.token_hex(6))
    try:
        yield path
    except BaseException:
        _remove(path)
        raise


@contextmanager
def replacing(path: str, mode: int | None = None, keep: KeepPrevious | None = None) -> Generator[str]:
    """Yields a path to write to, whose content replaces `path` if the block succeeds. Follows symbolic links."""
    target = writable_target(path)
    with staged_path(target) as staged:
        yield staged
        commit(staged, target, mode, keep)


@contextmanager
def replacement_file(
    path: str, encoding: str | None = None, mode: int | None = None, keep: KeepPrevious | None = None, check: Check | None = None
) -> Generator[IO[Any]]:
    """Like `replacing`, but yields the open file, which saves opening it again. It is binary without an encoding."""
    target, device = _writable_target(path)
    with staged_path(target, device) as staged, open(staged, "x" if encoding else "xb", encoding=encoding) as file:
        yield file
        file.flush()
        _commit_open(file.fileno(), staged, target, mode, keep, check)


def writable_target(path: str) -> str:
    """Resolves a symbolic link. Raises OSError if the file may not be written, which a rename would not check."""
    return _writable_target(path)[0]


def _writable_target(path: str) -> tuple[str, int | None]:
    """Also returns the device of a regular file."""
    target, status = _follow_links(path)
    mode = status.st_mode if status else 0
    if stat.S_ISDIR(mode):
        raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), path)
    checked = target if mode else os.path.dirname(target)
    if not os.access(checked, os.W_OK):
        code = errno.EACCES if os.path.exists(checked) else errno.ENOENT
        raise OSError(code, os.strerror(code), path)
    return target, status.st_dev if status and stat.S_ISREG(mode) else None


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
    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)


def commit(staged: str, target: str, mode: int | None = None, keep: KeepPrevious | None = None) -> None:
    """Durably replaces `target` with `staged`. Keeps the target's extended attributes, and by default its mode."""
    with open(staged, "rb") as file:
        _commit_open(file.fileno(), staged, target, mode, keep, None)


def _commit_open(descriptor: int, staged: str, target: str, mode: int | None, keep: KeepPrevious | None, check: Check | None) -> None:
    status = None
    # The content that is kept, or checked, must be the one that the rename replaces.
    name_cache.refresh(target)
    with suppress(FileNotFoundError):
        status = os.stat(target)
        current = status.st_mode
        if not stat.S_ISREG(current):
            _overwrite(staged, target)
            return
        mode = current if mode is None else mode
        if status.st_gid != os.getegid():
            with suppress(PermissionError):
                os.chown(descriptor, -1, status.st_gid)
        try:
            for name in os.listxattr(target):
                if name.startswith(("user.", "system.posix_acl")):
                    os.setxattr(descriptor, name, os.getxattr(target, name))
        except OSError as error:
            if is_outage(error):
                raise
    # A stat asks one brick at most. A chmod is a transaction on all of them.
    written = os.fstat(descriptor)
    if mode is not None and stat.S_IMODE(mode) != stat.S_IMODE(written.st_mode):
        os.fchmod(descriptor, stat.S_IMODE(mode))
    os.fsync(descriptor)
    if status and not (keep and keep(target, status, False)):
        _retain(target)
    if check:
        name_cache.refresh(target)
        check()
    try:
        os.replace(staged, target)
    except PermissionError:
        # The file is writable but its folder is not, so an atomic replacement is impossible.
        if status and keep:
            keep(target, status, True)
        _overwrite(staged, target)
        _sync(target)
    else:
        # GlusterFS ignores fsync on a folder. On a brick's journaling file system, fsync on the file also commits its rename.
        os.fsync(descriptor)
        if not _is_glusterfs(written.st_dev):
            _sync(os.path.dirname(target))


def _is_glusterfs(device: int) -> bool:
    number = f"{os.major(device)}:{os.minor(device)}".encode()
    with suppress(OSError):
        mounts = Path("/proc/self/mountinfo").read_bytes().split(b"\n")
        return any(b" - fuse.glusterfs " in mount and mount.split()[2] == number for mount in mounts)
    return False


def staged_bytes() -> int:
    """The space that unfinished saves and uploads take."""
    total = 0
    with suppress(FileNotFoundError):
        for name in os.listdir(STAGING):
            with suppress(FileNotFoundError):
                total += os.lstat(os.path.join(STAGING, name)).st_size if name.startswith((UPLOAD_PREFIX, _OWN_PREFIX)) else 0
    return total


def start_sweeping() -> None:
    """Removes replaced files, expired uploads and what earlier servers left in STAGING. Only the Jupyter that serves may call this."""

    def sweep_forever() -> None:
        time.sleep(FIRST_SWEEP_S)
        while True:
            _sweep()
            time.sleep(SWEEP_INTERVAL_S)

    def release_forever() -> None:
        while True:
            due, link = _retained.get()
            time.sleep(max(0, due - time.monotonic()))
            with suppress(OSError):
                os.unlink(link)

    for work in (sweep_forever, release_forever):
        threading.Thread(target=work, daemon=True).start()


def _retain(target: str) -> None:
    """GlusterFS drops an inode with its last link. A reader on another agent that has just resolved the old file would get ESTALE."""
    link = os.path.join(STAGING, f"replaced-{secrets.token_hex(8)}")
    with suppress(OSError):
        os.link(target, link)
        _retained.put((time.monotonic() + RETAIN_S, link))


def _sweep() -> None:
    with suppress(OSError), os.scandir(STAGING) as entries:
        for entry in entries:
            is_resumable = entry.name.startswith(UPLOAD_PREFIX) and time.time() - entry.stat().st_mtime < UPLOAD_EXPIRY_S
            if not is_resumable and not entry.name.startswith(_OWN_PREFIX) and not _records_unfinished_upload(entry):
                _remove(entry.path)


def _records_unfinished_upload(entry: os.DirEntry[str]) -> bool:
    """Without its record, the late last chunk of an expired upload would be appended to the old file."""
    if not (entry.name.startswith(UPLOAD_PREFIX) and entry.name.endswith(".json")):
        return False
    with open(entry.path, "rb") as record:
        return not record.read().startswith(b"[-1,")


def _overwrite(staged: str, target: str) -> None:
    shutil.copyfile(staged, target)
    os.unlink(staged)


def _sync(path: str) -> None:
    # A path without read permission cannot be opened for fsync.
    with suppress(PermissionError):
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def _remove(path: str) -> None:
    with suppress(OSError):
        if stat.S_ISDIR(os.lstat(path).st_mode):
            for folder, _, _ in os.walk(path):
                os.chmod(folder, 0o700)
            shutil.rmtree(path)
        else:
            os.unlink(path)
