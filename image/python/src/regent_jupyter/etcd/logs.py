"""
Reads the logs that etcd's members have on this host's disk. etcd need not run.

    own          prints the position of this container's member in JSON, or nothing if it cannot be read
    list         prints the dead members' logs in JSON
    save TASK    saves a dead member's log as a snapshot, unless the newest one is as recent; the snapshots' key comes on standard input

The JSON is that of MemberLog and HostLogs in src/domain/etcd.
"""

import fcntl
import hashlib
import json
import shutil
import subprocess
import sys
from pathlib import Path

import regent_snapshot

from .client import Json
from .folders import MEMBER, OWN, dead_members, member_in
from .seed import replay_copy
from .wal import Log

SCRATCH = OWN / "etcd-replay"
LOCK = Path("/run/regent/saving-log")


def describe(member: Path) -> Json | None:
    try:
        position = Log(member).position()
    except (OSError, ValueError):
        return None
    ids = {"memberId": str(position.member_id), "clusterId": str(position.cluster_id), "voters": sorted(map(str, position.voters))}
    return {**ids, "term": position.term, "index": position.index}


def database_revision(database: Path) -> int:
    status = subprocess.run(["etcdutl", "snapshot", "status", database, "-w", "json"], check=False, capture_output=True, env={})
    return json.loads(status.stdout)["revision"] if status.returncode == 0 else 0


def list_dead() -> Json:
    found = {folder: describe(member_in(folder)) for folder in dead_members() if (member_in(folder) / "wal").exists()}
    logs = {folder: log for folder, log in found.items() if log}
    damaged = [folder.name for folder in found if folder not in logs]
    if not logs:
        return {"logs": [], "damaged": damaged}
    try:
        snapshots = regent_snapshot.kept(regent_snapshot.open_folder(), "")
    except SystemExit:
        # The user has replaced the folder, which `save` reports.
        snapshots = []
    newest = snapshots[0] if snapshots else {"file": "", "revision": "0"}
    for folder, log in logs.items():
        # Reading a large database takes seconds.
        is_of_newest = f"-{int(log['clusterId']):x}-" in newest["file"]
        revision = newest["revision"] if is_of_newest else database_revision(member_in(folder) / "snap/db")
        log.update(taskId=folder.name, revision=str(revision))
    return {"logs": list(logs.values()), "damaged": damaged, "snapshotRevision": newest["revision"]}


def has_snapshot(folder: int, key: bytes, revision: int) -> bool:
    """Whether the newest snapshot is intact, and not behind this revision."""
    try:
        return any(
            int(newest["revision"]) >= revision and regent_snapshot.fetch(folder, key, newest["file"], SCRATCH / "newest")
            for newest in regent_snapshot.kept(folder, "")[:1]
        )
    except OSError:
        return False


def save(task_id: str, key: bytes) -> None:
    source = next((member_in(folder) for folder in dead_members() if folder.name == task_id), None)
    if source is None:
        sys.exit(f"this host has no log of {task_id}")
    folder = regent_snapshot.open_folder()
    cluster_id = Log(source).position().cluster_id
    replay_copy(source, SCRATCH / "data")
    database = SCRATCH / "data/member/snap/db"
    # A snapshot is a database that is followed by its hash.
    with database.open("r+b") as file:
        file.write(hashlib.file_digest(file, "sha256").digest())
    revision = database_revision(database)
    if revision == 0 or not has_snapshot(folder, key, revision):
        regent_snapshot.store(folder, key, database, f"{cluster_id:x}")


def save_exclusively(task_id: str) -> None:
    with LOCK.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(SCRATCH, ignore_errors=True)
        try:
            SCRATCH.mkdir(mode=0o700)
            save(task_id, sys.stdin.buffer.readline().strip())
        except subprocess.CalledProcessError as error:
            sys.exit(error.stderr.decode(errors="replace").strip()[-300:])
        except (OSError, ValueError, RuntimeError) as error:
            sys.exit(str(error))
        finally:
            shutil.rmtree(SCRATCH, ignore_errors=True)


def main() -> None:
    if sys.argv[1] == "save":
        save_exclusively(sys.argv[2])
    elif found := list_dead() if sys.argv[1] == "list" else describe(MEMBER):
        print(json.dumps(found))


if __name__ == "__main__":
    main()
