"""
The jobs' files on the share. All functions block. Safety rests on exclusive creation alone, so a stale read can only cause a retry.

    ledger/N          the daemon's Nth commit. A full one lists every job, and any other those that changed
    runs/KEY.claim    whether the run started, or never will
    runs/KEY.outcome  how it ended
    runs/KEY.success  the outcome of a run that has succeeded, in case its container dies while it writes its report
    runs/KEY.log      its text output
    runs/KEY.files/   copies of the files that its report links to
    renames/ID        a rename in Jupyter that the ledger may lack
"""

import errno
import json
import os
import shutil
import stat
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from regent_jupyter.container.settings import notebook_root
from regent_jupyter.container.share import suppress_unless_outage

Json = dict[str, Any]

FOLDER = Path("/shared/.jupyter/jobs")
FORMAT = 1
# A writer whose number was pruned could create it again. It would have to be this many commits behind, which the daemon lease rules out.
SUPERSEDED_COMMITS = 50
READ_ONLY = 0o444
ABANDONED_AFTER_S = 3600
MAX_RENAMES = 100
LOG_PAGE_BYTES = 100_000
# Every report starts with this. It tells a report from a user's file, and Jupyter replaces it with the page's header.
REPORT_START = b'<!doctype html><meta charset="utf-8"><meta name="generator" content="Regent report 1">\n'


def _restore_marker() -> Path:
    """Returns the path of the marker that backup/archive.py puts into every backup that has jobs."""
    return FOLDER.with_name("jobs-restored")


def _names(folder: str) -> list[str]:
    try:
        return os.listdir(FOLDER / folder)
    except FileNotFoundError:
        # An unmounted share must not look like one without jobs.
        os.stat(FOLDER.parent.parent / "home")
        return []


def _open_new(path: Path) -> int:
    flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
    try:
        return os.open(path, flags, 0o600)
    except FileNotFoundError:
        for folder in ("", "staging", "ledger", "runs", "renames"):
            (FOLDER / folder).mkdir(0o700, parents=True, exist_ok=True)
        return os.open(path, flags, 0o600)


def create(name: str, content: Json) -> bool:
    """Creates a complete and durable file, or returns False if the name is taken."""
    staged, target = FOLDER / "staging" / uuid.uuid4().hex, FOLDER / name
    with open(_open_new(staged), "w") as file:
        try:
            file.write(json.dumps(content))
            file.flush()
            os.fsync(file.fileno())
            try:
                os.link(staged, target)
            except FileNotFoundError:
                target.parent.mkdir(0o700, exist_ok=True)
                os.link(staged, target)
            # Some network file systems make a name durable with its file, and the others with its folder.
            os.fsync(file.fileno())
            folder = os.open(target.parent, os.O_RDONLY)
            try:
                os.fsync(folder)
            finally:
                os.close(folder)
        except FileExistsError:
            return False
        finally:
            with suppress(OSError):
                staged.unlink()
    return True


def _read(name: str) -> Json:
    return json.loads((FOLDER / name).read_bytes())


def _head() -> int:
    return max((int(name) for name in _names("ledger") if name.isdecimal()), default=0)


def ledger_version() -> tuple[int, int]:
    """Returns a value that changes with the ledger, without reading any commit."""
    head = _head()
    return head, head and (FOLDER / f"ledger/{head}").stat().st_mtime_ns


def read_ledger() -> Json:
    """Merges the commits since the last full one. Raises ValueError if they are damaged."""
    head = _head()
    commits: list[Json] = []
    jobs: Json = {}
    number = head
    try:
        while number > 0:
            commits.append(commit := _read(f"ledger/{number}"))
            if commit["format"] != FORMAT:
                return {"format": commit["format"]}
            number = 0 if commit["isFull"] else number - 1
        for commit in reversed(commits):
            jobs |= {job["id"]: job for job in commit["jobs"]} | dict.fromkeys(commit["removed"])
        renames = commits[0]["renames"] if commits else []
    except (FileNotFoundError, LookupError, TypeError, ValueError) as error:
        raise ValueError(f"cannot read {FOLDER}/ledger/{number or head}: {type(error).__name__}") from error
    try:
        is_restored = bool(_restore_marker().lstat())
    except FileNotFoundError:
        is_restored = False
    return {"format": FORMAT, "head": head, "isRestored": is_restored, "renames": renames, "jobs": list(filter(None, jobs.values()))}


def jobs_that_run(paths: list[str]) -> list[str]:
    """Names the jobs whose notebook is at or below one of these paths. Without a readable ledger, it names none."""
    with suppress(OSError, ValueError, LookupError):
        return [job["name"] for job in read_ledger()["jobs"] if any(f"{job['notebook']}/".startswith(f"{path}/") for path in paths)]
    return []


def append_commit(number: int, commit: Json, clears_restore: bool) -> None:
    """Raises OSError unless this is the next commit."""
    if number > 1:
        os.close(os.open(FOLDER / f"ledger/{number - 1}", os.O_RDONLY))
    if not create(f"ledger/{number}", commit):
        raise FileExistsError(f"commit {number} exists")
    if clears_restore:
        _restore_marker().unlink(missing_ok=True)


def clean_up(number: int, commit: Json, expired: list[Json]) -> None:
    """Deletes what a durable commit has made obsolete."""
    paths = [FOLDER / "renames" / name for name in commit["renames"]]
    for run in expired:
        paths += [FOLDER / f"runs/{run['key']}.{kind}" for kind in ("claim", "outcome", "success", "log")]
        shutil.rmtree(kept_folder(run["key"]), ignore_errors=True)
        if run["result"] is not None:
            result = notebook_root() / run["result"]
            report = report_of(result)
            paths += [partial_of(result), partial_of(report)]
            # A result that the user has made writable or replaced is the user's.
            with suppress(OSError):
                paths += [result] if result.lstat().st_mode == stat.S_IFREG | READ_ONLY else []
            with suppress(OSError):
                paths += [report] if report.lstat().st_mode == stat.S_IFREG | READ_ONLY and is_report(report) else []
    if commit["isFull"]:
        # The first commit stays, so that a falsely empty listing cannot begin a second ledger.
        superseded = [name for name in _names("ledger") if name.isdecimal() and 1 < int(name) < number - SUPERSEDED_COMMITS]
        paths += [FOLDER / "ledger" / name for name in superseded]
        for staged in (FOLDER / "staging" / name for name in _names("staging")):
            with suppress(OSError):
                paths += [staged] if staged.stat().st_mtime < time.time() - ABANDONED_AFTER_S else []
    for path in paths:
        with suppress(OSError):
            path.unlink()


def partial_of(result: Path) -> Path:
    """Where a result is written before it is renamed. Jupyter's root may be on another file system than the share."""
    return result.with_name(f".{result.name}.partial")


def report_of(result: Path) -> Path:
    return result.with_suffix(".html")


def is_report(path: Path) -> bool:
    """Returns whether a run has written this file. Raises OSError if the share is unavailable."""
    with suppress_unless_outage(FileNotFoundError, NotADirectoryError, PermissionError):
        if stat.S_ISREG(path.lstat().st_mode):
            with open(path, "rb") as file:
                return file.read(len(REPORT_START)) == REPORT_START
    return False


def require_free(path: Path) -> None:
    """Creates the path's folder, and raises OSError if the name is taken."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if os.path.lexists(path):
        raise FileExistsError(errno.EEXIST, "a file has its name")


def publish(path: Path, text: str, on_renamed: Callable[[], None] = lambda: None) -> None:
    """Writes a result or a report atomically, as a read-only file. It can still fail after `on_renamed`."""
    partial = partial_of(path)
    partial.unlink(missing_ok=True)
    try:
        with open(partial, "x", encoding="utf-8", errors="replace") as file:
            file.write(text)
            file.flush()
            os.fchmod(file.fileno(), READ_ONLY)
            os.fsync(file.fileno())
            os.replace(partial, path)
            on_renamed()
            os.fsync(file.fileno())
    except OSError:
        # On a full disk, the fragment would take the space that the outcome needs.
        partial.unlink(missing_ok=True)
        raise


def has_result(result: str) -> bool:
    return (notebook_root() / result).exists()


def claim(key: str) -> bool:
    """Whether the caller may start this run. It is true at most once, and never after `settle`."""
    return create(f"runs/{key}.claim", {"isStarted": True})


def settle(key: str) -> Json:
    """The outcome of a run that has no process. One that has not started yet is `void`, and can no longer start."""
    for kind in ("outcome", "success"):
        with suppress(FileNotFoundError, ValueError):
            return _read(f"runs/{key}.{kind}")
    if create(f"runs/{key}.claim", {"isStarted": False}):
        return {"status": "void"}
    with suppress(ValueError, LookupError, TypeError):
        if _read(f"runs/{key}.claim")["isStarted"] is False:
            return {"status": "void"}
    return {"status": "lost"}


def kept_folder(key: str) -> Path:
    return FOLDER / f"runs/{key}.files"


def log_path(key: str) -> Path:
    return FOLDER / f"runs/{key}.log"


def append_log(key: str, text: str) -> None:
    with open(log_path(key), "a", encoding="utf-8", errors="replace") as file:
        file.write(text)


def read_log(key: str, offset: int) -> Json:
    """A page of the log, which ends at a character boundary, and the offset of the next one."""
    try:
        with open(log_path(key), "rb") as file:
            file.seek(offset)
            data = file.read(LOG_PAGE_BYTES)
    except FileNotFoundError:
        data = b""
    try:
        data.decode()
    except UnicodeDecodeError as error:
        data = data[: error.start] if error.end == len(data) else data
    return {"text": data.decode(errors="replace"), "offset": offset + len(data)}


def record_rename(source: str, target: str) -> bool:
    """Records a rename for the daemon. Returns False if the cluster has never had a job."""
    return FOLDER.exists() and create(f"renames/{time.time_ns():x}", {"from": source, "to": target})


def read_renames() -> list[Json]:
    """Returns up to MAX_RENAMES recorded renames, oldest first."""
    renames: list[Json] = []
    for name in sorted(_names("renames"))[:MAX_RENAMES]:
        with suppress(FileNotFoundError, ValueError, TypeError):
            renames.append(_read(f"renames/{name}") | {"id": name})
    return renames
