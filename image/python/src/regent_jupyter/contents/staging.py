"""
Temporary names for content that is not complete yet. They are in a folder on the share, so that a killed writer leaves nothing among the
user's files. A target that cannot use that folder is staged in its own, which the next server sweeps.
"""

import errno
import os
import re
import secrets
import stat
import threading
import time
from collections.abc import Generator
from contextlib import contextmanager, suppress
from queue import SimpleQueue

from .access import passes_access_on
from .mounts import mount_of
from .trees import remove_tree, require_removable, status_of

STAGING = "/shared/.jupyter/staging"
# The names of an upload's record, of its staged file or a link to that, and of a staged file beside its target.
UPLOAD_PREFIX, CHUNKS_PREFIX, BESIDE_PREFIX = "upload-", "chunks-", ".~upload-"
UPLOAD_EXPIRY_S = 24 * 3600
# The first sweep leaves the share to the requests that waited for a failover.
FIRST_SWEEP_S, SWEEP_INTERVAL_S = 1, 3600
_OWN_PREFIX = f".~save-{secrets.token_hex(6)}-"
# A link in STAGING to a folder in which the server with that prefix stages files.
_FOLDER_RECORD = re.compile(r"(\.~save-[0-9a-f]{12}-)folder-[0-9a-f]+")
_recorded_folders: set[str] = set()
RETAIN_S = 2
# Links to replaced files, each with the monotonic time at which it is removed.
_retained: SimpleQueue[tuple[float, str]] = SimpleQueue()


def staging_folder(target: str, device: int | None = None) -> str:
    """
    Returns the folder in which to build `target`, which is STAGING if possible. The target's own folder is needed on another mount, which
    no rename reaches, and for a new file that must inherit a group or an ACL. `device` is that of a target that exists.
    """
    parent = os.path.dirname(target)
    if device is None and not passes_access_on(parent, status := os.stat(parent)):
        device = status.st_dev
    with suppress(OSError):
        try:
            staging = os.stat(STAGING)
        except FileNotFoundError:
            os.makedirs(STAGING, mode=0o700)
            staging = os.stat(STAGING)
        is_writable = (staging.st_uid == os.geteuid() and staging.st_mode & stat.S_IWUSR) or os.access(STAGING, os.W_OK)
        can_rename = device == staging.st_dev and mount_of(parent, staging.st_dev) == mount_of(STAGING, staging.st_dev)
        if is_writable and (can_rename or not os.access(parent, os.W_OK)):
            return STAGING
    return parent


@contextmanager
def staged_path(target: str, device: int | None = None) -> Generator[str]:
    """Yields an unused path at which to build `target`. Removes what is there if the block fails."""
    if (folder := staging_folder(target, device)) != STAGING:
        _record_folder(folder)
    path = os.path.join(folder, _OWN_PREFIX + secrets.token_hex(6))
    try:
        yield path
    except BaseException:
        _remove(path)
        raise


def delete_permanently(path: str) -> None:
    """Removes a file or folder. A folder first loses its name, so that nothing that is written to that name later goes with it."""
    if not stat.S_ISDIR((status := os.lstat(path)).st_mode):
        return os.unlink(path)
    require_removable(path)
    with staged_path(path, status.st_dev) as staged:
        try:
            os.rename(path, staged)
        except OSError as error:
            # A new name needs space, and overlayfs cannot rename every folder.
            if error.errno not in (errno.ENOSPC, errno.EDQUOT, errno.EXDEV):
                raise
            remove_tree(path)
            # Reports a folder that open files keep on NFS.
            return os.rmdir(path) if os.path.lexists(path) else None
        remove_tree(staged)


def is_beside_target(staged: str) -> bool:
    return os.path.dirname(staged) != STAGING


def _record_folder(folder: str) -> None:
    """Notes a folder for the next sweep. It does so once, because creating a file on the share takes longer than a save elsewhere."""
    if folder not in _recorded_folders:
        with suppress(OSError):
            os.symlink(os.path.abspath(folder), os.path.join(STAGING, f"{_OWN_PREFIX}folder-{secrets.token_hex(6)}"))
            _recorded_folders.add(folder)


def chunks_file(entry: str) -> str:
    """Returns the staged file of the upload with this entry in STAGING. The file may not exist."""
    status = status_of(entry)
    file = os.readlink(entry) if status and stat.S_ISLNK(status.st_mode) else entry
    return file if os.path.basename(file).startswith(BESIDE_PREFIX) else entry


def remove_chunks(entry: str) -> None:
    """Removes an upload's staged file, and then the link to it."""
    for path in dict.fromkeys((chunks_file(entry), entry)):
        with suppress(FileNotFoundError, NotADirectoryError):
            os.unlink(path)


def remove_moved_chunks(source: str, target: str) -> None:
    """Removes the staged files that have moved with a folder. Their uploads cannot continue, and the sweep would not find them."""
    if not os.path.isdir(target):
        return
    former = os.path.realpath(source)
    with suppress(OSError):
        for name in os.listdir(STAGING):
            with suppress(OSError):
                if name.startswith(CHUNKS_PREFIX) and is_beside_target(file := chunks_file(os.path.join(STAGING, name))):
                    folder = os.path.realpath(os.path.dirname(file))
                    if os.path.commonpath((former, folder)) == former:
                        os.unlink(os.path.join(target, os.path.relpath(folder, former), os.path.basename(file)))


def staged_bytes() -> int:
    """The space that unfinished saves and uploads take."""
    total = 0
    with suppress(FileNotFoundError):
        for name in os.listdir(STAGING):
            if name.startswith((UPLOAD_PREFIX, CHUNKS_PREFIX, _OWN_PREFIX)):
                # An upload beside its target counts too, because even another file system may be on the share's disk.
                with suppress(FileNotFoundError, NotADirectoryError, PermissionError):
                    total += os.stat(os.path.join(STAGING, name), follow_symlinks=name.startswith(CHUNKS_PREFIX)).st_size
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


def retain(target: str) -> None:
    """Keeps a link to a replaced file for RETAIN_S. A reader on another agent that has just resolved it would otherwise get ESTALE."""
    link = os.path.join(STAGING, f"replaced-{secrets.token_hex(8)}")
    with suppress(OSError):
        os.link(target, link)
        _retained.put((time.monotonic() + RETAIN_S, link))


def _sweep() -> None:
    with suppress(OSError), os.scandir(STAGING) as entries:
        for entry in entries:
            with suppress(OSError):
                _sweep_entry(entry)


def _sweep_entry(entry: os.DirEntry[str]) -> None:
    if entry.name.startswith(CHUNKS_PREFIX):
        if _has_expired(status_of(chunks_file(entry.path)) or os.lstat(entry.path)):
            remove_chunks(entry.path)
    elif entry.name.startswith(UPLOAD_PREFIX):
        if _has_expired(entry.stat()) and not _records_unfinished_upload(entry):
            _remove(entry.path)
    elif not entry.name.startswith(_OWN_PREFIX):
        if record := _FOLDER_RECORD.fullmatch(entry.name):
            _sweep_folder(entry.path, prefix=record[1])
        _remove(entry.path)


def _has_expired(status: os.stat_result) -> bool:
    return time.time() - status.st_mtime >= UPLOAD_EXPIRY_S


def _sweep_folder(folder: str, prefix: str) -> None:
    """Removes an earlier server's staged files, which have its random prefix, from a user's folder."""
    with suppress(OSError):
        for name in os.listdir(folder):
            if name.startswith(prefix):
                _remove(os.path.join(folder, name))


def _records_unfinished_upload(entry: os.DirEntry[str]) -> bool:
    """
    Whether the entry is the record of an unfinished upload. Without its record, the late last chunk of an expired upload would be appended
    to the old file.
    """
    if not entry.name.endswith(".json"):
        return False
    with open(entry.path, "rb") as record:
        return not record.read().startswith(b"[-1,")


def _remove(path: str) -> None:
    with suppress(OSError):
        remove_tree(path)
