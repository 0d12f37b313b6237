"""Archives the share with GNU tar, which opens each entry relative to its folder and follows no symbolic link."""

import os
import re
import subprocess
import sys
from pathlib import Path

from regent_jupyter.container.share import NOTEBOOK_DIR
from regent_jupyter.container.stale_mount import mount_id_of

from .packages import MANIFEST, PACKAGES_CHANGED, PackageCheck

# `regent restore` deletes it last: src/adapters/backup/restore-share.ts.
RESTORE_FOLDER = ".regent/restore"
# Earlier etcd snapshots, unfinished saves, and the files of health checks.
EXCLUDED = (
    "./.regent",
    "./.regent-probe-*",
    "./.jupyter/staging/*",
    "./.jupyter/jobs/staging/*",
    "./.jupyter/.probe-*",
    "./notebooks/.probe-*",
)
UNFINISHED_UPLOAD = "*/.~upload-" + "[0-9a-f]" * 24
TAR_OPTIONS = (
    "--create",
    "--file=-",
    "--record-size=128K",
    "--verbose",
    "--quoting-style=escape",
    "--numeric-owner",
    # As attributes, ACLs have numeric ids. --acls would store the names of the container's accounts.
    "--xattrs",
    "--xattrs-include=user.*",
    "--xattrs-include=system.posix_acl_*",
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
# The same goes for the files of jobs.
HISTORY_CHANGED = re.compile(
    r"tar: \./\.jupyter/(?:versions|jobs)/.*: "
    r"(?:file changed as we read it|(?<!/index\.jsonl: )(?P<gone>Cannot \w+: (?:Stale file handle|No such file or directory)))"
)
# This has only the last part of the path, and precedes the line with the member's name.
ATTRIBUTES_UNREAD = re.compile(r"tar: .*: Warning: Cannot [fl](?:list|get)xattr(?:at)?: ([^:]*)")
# The file system has no attributes, or the file has just been deleted or replaced.
NO_ATTRIBUTES = ("Operation not supported", "No such file or directory", "Stale file handle")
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


def enter_share(path: str) -> None:
    """The working directory stays in this mount, so a later unmount cannot make the share look empty."""
    os.chdir(path)
    # A share that is a subfolder of its mount is known by its marker: src/adapters/ssh/share-marker.ts.
    if mount_id_of(".") == mount_id_of("..") and not any(Path(".regent").glob("marker.*")):
        sys.exit("the shared storage is not mounted")
    if is_being_restored():
        sys.exit("the shared storage is only partly restored")


def notebook_dir_arguments(folder: str) -> tuple[list[str], list[str]]:
    """tar's options and members that store the host's folder in place of the link to it, so that a backup restores in every mode."""
    if not os.path.isdir(folder):
        return [], []
    parent, name = os.path.split(folder)
    if mount_id_of(folder) == mount_id_of(parent):
        sys.exit("the notebook folder is not mounted")
    if os.path.isdir("notebooks") and not os.path.islink("notebooks") and os.listdir("notebooks"):
        sys.exit("/shared/notebooks is no longer a link to the notebook folder: `./regent up` repairs it")
    # The flag S spares the targets of symbolic links.
    return ["--exclude=./notebooks", f"--transform=s,^{name},./notebooks,S"], ["--directory", parent, name]


def jobs_arguments(scratch: str) -> tuple[list[str], list[str]]:
    """
    tar's further options, and its further members in SCRATCH. Jobs are archived only together with the marker by which the daemon knows
    that they were restored (jobs/files.py).
    """
    try:
        os.stat(".jupyter/jobs")
    except (FileNotFoundError, NotADirectoryError):
        return ["--exclude=./.jupyter/jobs"], []
    if os.path.islink(".jupyter"):
        return [], []
    marker = Path(scratch, ".jupyter/jobs-restored")
    marker.parent.mkdir(exist_ok=True)
    marker.touch()
    return [], [".jupyter/jobs-restored"]


def write_archive(scratch: str, notebook_dir: str = NOTEBOOK_DIR) -> list[str]:
    """Writes the working directory and SCRATCH/.regent to standard output. Returns warnings, or exits if anything is unreadable."""
    options, members = notebook_dir_arguments(notebook_dir)
    job_options, job_members = jobs_arguments(scratch)
    excluded = (f"--exclude={pattern}" for pattern in (*EXCLUDED, UNFINISHED_UPLOAD))
    command = ["tar", *TAR_OPTIONS, *options, *job_options, *excluded, ".", *members, "--directory", scratch, ".regent", *job_members]
    # tar reports the names from before their transformation.
    own_name = re.compile(rf"^(tar: )?{re.escape(os.path.basename(notebook_dir))}(?=[/:])")
    warnings: list[str] = []
    error = ""
    latest = ""
    attribute_error = ""
    has_missed_version = False
    packages = PackageCheck()
    environment = {"PATH": os.defpath, "LC_ALL": "C.UTF-8"}
    with subprocess.Popen(command, stderr=subprocess.PIPE, env=environment, encoding="utf-8", errors="replace") as tar:
        for line in (own_name.sub(r"\1./notebooks", each.rstrip("\n")) for each in tar.stderr or ()):
            if not line.startswith("tar: "):
                latest = line
                packages.note_archived(line)
                if attribute_error:
                    warnings.append(f"{line[2:200]} is in the backup without all of its attributes and ACLs: {attribute_error}")
                    attribute_error = ""
                # tar archives such a path, but cannot extract it.
                if len(unescape(line)) >= PATH_MAX:
                    error = f"a path is too long to be restored: {line[:100]}"
            elif unread := ATTRIBUTES_UNREAD.fullmatch(line):
                attribute_error = attribute_error if unread[1] in NO_ATTRIBUTES else unread[1]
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
