"""Archives the share with GNU tar, which opens each entry relative to its folder and follows no symbolic link."""

import os
import re
import subprocess
import sys
from pathlib import Path

from .packages import MANIFEST, PACKAGES_CHANGED, PackageCheck

# `regent restore` deletes it last: src/adapters/backup/restore-share.ts.
RESTORE_FOLDER = ".regent/restore"
# Earlier etcd snapshots, unfinished saves, and the files of health checks.
EXCLUDED = ("./.regent", "./.jupyter/staging/*", "./notebooks/.probe-*")
TAR_OPTIONS = (
    "--create",
    "--file=-",
    "--record-size=128K",
    "--verbose",
    "--quoting-style=escape",
    "--numeric-owner",
    "--sparse",
    "--hole-detection=raw",
    # Unchanged files must yield identical bytes, so that restic deduplicates them.
    "--sort=name",
    "--format=posix",
    "--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime",
    "--warning=no-file-ignored",
    "--anchored",
)
PATH_MAX = 4096
MAX_WARNINGS = 20
CHANGED = re.compile(r"tar: (.*): (?:file changed as we read it|File shrank by .*)")
REMOVED = re.compile(r"tar: (.*): File removed before we read it")
# Jupyter appends to its history and expires parts of it at any time. The version store opens whatever such a copy holds.
HISTORY_CHANGED = re.compile(
    r"tar: \./\.jupyter/versions/.*: "
    r"(?:file changed as we read it|(?<!/index\.jsonl: )(?P<gone>Cannot \w+: (?:Stale file handle|No such file or directory)))"
)
FAILURE_SUMMARY = "tar: Exiting with failure status due to previous errors"


def unescape(name: str) -> bytes:
    """tar uses C escapes, and in messages it also escapes colons."""
    plain_colons = re.sub(r"(\\\\)|\\(:)", r"\1\2", name)
    return plain_colons.encode().decode("unicode_escape").encode("latin-1")


def is_being_restored() -> bool:
    """os.path.lexists() would also be false if the share failed."""
    try:
        if os.lstat(".regent").st_uid != 0:
            return False
        os.lstat(RESTORE_FOLDER)
    except (FileNotFoundError, NotADirectoryError):
        return False
    return True


def mount_id(path: str) -> list[str]:
    descriptor = os.open(path, os.O_PATH)
    try:
        return re.findall(r"mnt_id:\s*(\d+)", Path(f"/proc/self/fdinfo/{descriptor}").read_text())
    finally:
        os.close(descriptor)


def enter_share(path: str) -> None:
    """The working directory stays in this mount, so a later unmount cannot make the share look empty."""
    os.chdir(path)
    if mount_id(".") == mount_id(".."):
        sys.exit("the shared storage is not mounted")
    if is_being_restored():
        sys.exit("the shared storage is only partly restored")


def write_archive(scratch: str) -> list[str]:
    """Writes the working directory and SCRATCH/.regent to standard output. Returns warnings, or exits if anything is unreadable."""
    command = ["tar", *TAR_OPTIONS, *(f"--exclude={pattern}" for pattern in EXCLUDED), ".", "--directory", scratch, ".regent"]
    warnings: list[str] = []
    error = ""
    latest = ""
    has_missed_version = False
    packages = PackageCheck()
    environment = {"PATH": os.defpath, "LC_ALL": "C.UTF-8"}
    with subprocess.Popen(command, stderr=subprocess.PIPE, env=environment, encoding="utf-8", errors="replace") as tar:
        for line in (each.rstrip("\n") for each in tar.stderr or ()):
            if not line.startswith("tar: "):
                latest = line
                packages.note_archived(line)
                # tar archives such a path, but cannot extract it.
                if len(unescape(line)) >= PATH_MAX:
                    error = f"a path is too long to be restored: {line[:100]}"
            elif history := HISTORY_CHANGED.fullmatch(line):
                has_missed_version |= bool(history["gone"])
            elif line == FAILURE_SUMMARY and has_missed_version:
                continue
            elif changed := CHANGED.fullmatch(line):
                # Other names are folders, whose change damages nothing.
                if unescape(changed[1]) == unescape(latest):
                    warnings.append(f"{latest[2:200]} changed while it was read, so its copy may be inconsistent")
            elif removed := REMOVED.fullmatch(line):
                if removed[1] == MANIFEST:
                    error = PACKAGES_CHANGED
                elif os.path.lexists(unescape(removed[1])):
                    warnings.append(f"{removed[1][2:200]} was deleted and created again meanwhile, so it is not in the backup")
            else:
                error = line.removeprefix("tar: ")
            if error:
                tar.kill()
                sys.exit(error)
    # Status 1 means that files changed.
    if tar.returncode not in ((0, 1, 2) if has_missed_version else (0, 1)):
        sys.exit(f"tar exited with status {tar.returncode}")
    if packages.has_missed_archive():
        sys.exit(PACKAGES_CHANGED)
    return warnings[:MAX_WARNINGS]
