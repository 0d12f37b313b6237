"""
Writes a tar archive of the share and a new etcd snapshot to standard output. The snapshots' key comes on standard input.

The archive is complete only if the exit status is 0. The last line of standard error is then a JSON list of warnings, else the error.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import regent_snapshot
from regent_jupyter.etcd.client import retry
from regent_jupyter.packages.pin import pinned_archives

from .archive import enter_share, write_archive

QUORUM_TIMEOUT_S = 15


def save_snapshot(key: bytes, scratch: Path) -> None:
    try:
        # A linearizable read makes this member catch up with every acknowledged write.
        retry(lambda: subprocess.run(["etcdctl", "get", "/regent/serves"], check=True, capture_output=True), QUORUM_TIMEOUT_S)
    except subprocess.CalledProcessError:
        sys.exit("etcd has no quorum, so a snapshot could miss keys")
    folder = scratch / ".regent/snapshots"
    folder.mkdir(parents=True)
    regent_snapshot.save(os.open(folder, os.O_DIRECTORY), key, scratch, regent_snapshot.present_cluster())


def main() -> None:
    key = sys.stdin.buffer.readline().strip()
    os.umask(0o077)
    try:
        enter_share("/shared")
        with tempfile.TemporaryDirectory(dir="/var/lib") as scratch, pinned_archives():
            save_snapshot(key, Path(scratch))
            print(json.dumps(write_archive(scratch)), file=sys.stderr)
    except subprocess.CalledProcessError as error:
        sys.exit(error.stderr.decode(errors="replace").strip() or str(error))
    except OSError as error:
        sys.exit(str(error))
