"""
Runs as root in a container of any release. The command line sends this file along, because earlier images do not contain it.

    status       prints the progress of this container's etcd member as JSON, or null if the container holds no etcd data
    wake         resumes or starts the member
    cancel       interrupts the snapshots that are being taken, and waits for them to exit
    list         prints the snapshots as JSON, newest first
    save KEEP    takes a snapshot and prints the list; the HMAC key comes on standard input

`list` and `save` run the image's own script. They are implemented here only for the image of release 8e28db5, which has none.
"""

import contextlib
import hashlib
import hmac
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

IMAGE_SCRIPT = "/usr/lib/regent/python/regent_snapshot.py"
# Snapshot format 1: UTC time, revision, etcd cluster id, HMAC.
NAME = re.compile(r"(\d{8}T\d{6})Z-r(\d+)-([0-9a-f]{1,16})-[0-9a-f]{32}\.db")
TIME_FORMAT = "%Y%m%dT%H%M%S"
APPLY_TIMEOUT_S = 5


def run(*command: str) -> str:
    result = subprocess.run(command, check=False, capture_output=True, text=True)
    if result.returncode != 0:
        sys.exit(result.stderr.strip() or f"{command[0]} exited with status {result.returncode}")
    return result.stdout


def endpoint_status() -> dict[str, Any]:
    return json.loads(run("etcdctl", "--command-timeout=3s", "endpoint", "status", "-w", "json"))[0]["Status"]


def progress() -> dict[str, str | bool] | None:
    """Waits until the member has applied what it knows to be committed, since those writes are about to be acknowledged."""
    if os.path.isdir("/var/lib/etcd-survivor"):
        sys.exit("a recovery is unfinished")
    if not os.path.isdir("/var/lib/etcd/member"):
        return None
    status = endpoint_status()
    committed = status.get("raftIndex", 0)
    deadline = time.monotonic() + APPLY_TIMEOUT_S
    while status.get("raftAppliedIndex", 0) < committed:
        if time.monotonic() > deadline:
            sys.exit("etcd does not apply its committed entries")
        status = endpoint_status()
    return {
        "revision": str(status["header"]["revision"]),
        "clusterId": str(status["header"]["cluster_id"]),
        "term": str(status.get("raftTerm", 0)),
        "isLeader": status.get("leader") == status["header"]["member_id"],
    }


def is_saving(process: Path) -> bool:
    """Only root's processes count, because the notebook user can imitate the command line."""
    try:
        is_root = "\nUid:\t0\t" in (process / "status").read_text(errors="replace")
        return is_root and f"\0{IMAGE_SCRIPT}\0save\0".encode() in (process / "cmdline").read_bytes()
    except OSError:
        return False


def cancel_snapshots() -> None:
    for process in filter(is_saving, Path("/proc").glob("[0-9]*")):
        with contextlib.suppress(ProcessLookupError):
            # After SIGINT, the script deletes its temporary files.
            os.kill(int(process.name), signal.SIGINT)
        while is_saving(process):
            time.sleep(0.05)


def enter_snapshot_folder() -> None:
    """The notebook user owns the share, so links and folders of other users are refused."""
    os.chdir("/shared")
    for name in (".regent", "snapshots"):
        os.makedirs(name, 0o700, exist_ok=True)
        folder = os.open(name, os.O_DIRECTORY | os.O_NOFOLLOW)
        if os.fstat(folder).st_uid != 0:
            sys.exit("/shared/.regent/snapshots is not owned by root: move it away")
        os.fchdir(folder)
        os.close(folder)


def snapshots(cluster: str) -> list[dict[str, Any]]:
    return [
        {
            "file": name,
            "revision": match[2],
            "takenAt": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.strptime(match[1], TIME_FORMAT)),
            "bytes": os.lstat(name).st_size,
            "isFormer": match[3] != cluster,
        }
        for name in sorted(os.listdir(), reverse=True)
        if (match := NAME.fullmatch(name))
    ]


def save(cluster: str, key: bytes, keep: int) -> None:
    with tempfile.TemporaryDirectory(dir="/var/lib") as scratch:
        path = os.path.join(scratch, "snapshot")
        run("etcdctl", "snapshot", "save", path)
        revision = json.loads(run("etcdutl", "snapshot", "status", path, "-w", "json"))["revision"]
        unfinished = f"unfinished-{os.path.basename(scratch)}"
        code = hmac.new(key, digestmod=hashlib.sha256)
        with open(path, "rb") as source, open(unfinished, "xb") as target:
            while block := source.read(1 << 20):
                code.update(block)
                target.write(block)
            target.flush()
            os.fsync(target.fileno())
    os.rename(unfinished, f"{time.strftime(TIME_FORMAT, time.gmtime())}Z-r{revision}-{cluster}-{code.hexdigest()[:32]}.db")
    for old in [each for each in snapshots(cluster) if not each["isFormer"]][keep:]:
        os.unlink(old["file"])


def main() -> None:
    action = sys.argv[1]
    if action == "status":
        print(json.dumps(progress()))
    elif action == "wake":
        run("sv", "cont", "etcd")
        # The daemon holds this lock while it forces a new cluster.
        run("flock", "-sn", "/run/regent/rebuilding", "sv", "up", "etcd")
    elif action == "cancel":
        cancel_snapshots()
    elif os.path.exists(IMAGE_SCRIPT):
        os.execv(sys.executable, [sys.executable, "-ISEB", IMAGE_SCRIPT, *sys.argv[1:]])
    else:
        os.umask(0o077)
        cluster = f"{endpoint_status()['header']['cluster_id']:x}"
        enter_snapshot_folder()
        if action == "save":
            save(cluster, sys.stdin.buffer.readline().strip(), int(sys.argv[2]))
        print(json.dumps(snapshots(cluster)))


if __name__ == "__main__":
    main()
