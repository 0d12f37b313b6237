"""
Prepares the data folder of a new etcd cluster, before its member starts:

    seed snapshot NOW_MS   from the newest intact snapshot, whose key comes on standard input; prints a report in JSON
    seed survivor          as the only member, from its own log or a later one of a dead member on this host

Both read the member's ETCD_* variables, may be interrupted and repeated, and raise the revision above any that clients have seen.
"""

import errno
import json
import os
import shutil
import subprocess
import sys
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

import regent_snapshot

from .client import Json, private_etcd, retry
from .folders import MEMBER, OWN, SURVIVOR, dead_members, member_in
from .wal import Log, Position

SCRATCH = OWN / "etcd-seed"
SURVIVOR_REVISION = Path("/run/regent/survivor-revision")
REPORT = Path("/run/regent/etcd-seed.json")
SHARE_TIMEOUT_S = 12
# Only an I/O error that lasts this long means that a snapshot is damaged.
READ_RETRY_S = 2

# 2026-01-01. The resulting revisions stay exact in a double for over 2,000 years.
EPOCH_MS = 1_767_225_600_000
REVISIONS_PER_MS = 100
FALLBACK_BUMP = 1_000_000_000


def revision_bump(revision: int, now_ms: int) -> int:
    """
    The lost members' last revision is unknown, so a new cluster starts from a clock that runs faster than etcd can write. A fixed step
    would reuse revisions if one snapshot is restored twice; it applies only if the clock was set back.
    """
    bump = (now_ms - EPOCH_MS) * REVISIONS_PER_MS - revision
    return bump if bump > 0 else FALLBACK_BUMP


def install(database: Path, bump: int, members: str, origin: str, *flags: str) -> None:
    """Origin and bump go into the cluster id: members that start from different data cannot form one cluster."""
    restored = SCRATCH / "restored"
    identity = [
        f"--name={os.environ['ETCD_NAME']}",
        f"--initial-advertise-peer-urls={os.environ['ETCD_INITIAL_ADVERTISE_PEER_URLS']}",
        f"--initial-cluster={members}",
        f"--initial-cluster-token={os.environ['ETCD_INITIAL_CLUSTER_TOKEN']}-{origin}-{bump}",
    ]
    options = [f"--data-dir={restored}", f"--bump-revision={bump}", "--mark-compacted", *identity, *flags]
    subprocess.run(["etcdutl", "snapshot", "restore", database, *options], check=True, capture_output=True, env={})
    subprocess.run(["chown", "-R", "etcd:etcd", restored], check=True, capture_output=True)
    MEMBER.parent.mkdir(exist_ok=True)
    (restored / "member").rename(MEMBER)
    # The source may be deleted next, so the rename must survive a power cut.
    subprocess.run(["sync", MEMBER.parent], check=True, capture_output=True)


def from_snapshot(key: bytes, now_ms: int) -> Json:
    """An unavailable share is an error: starting empty would hide the user's keys."""
    try:
        folder = retry(regent_snapshot.open_folder, SHARE_TIMEOUT_S)
    except SystemExit as refusal:
        # The user has replaced the folder, and needs a running cluster to undo that.
        return {"snapshot": None, "skipped": [str(refusal)]}
    skipped: list[str] = []
    for snapshot in regent_snapshot.kept(folder, ""):
        database = SCRATCH / "snapshot"
        try:
            is_intact = retry(partial(regent_snapshot.fetch, folder, key, snapshot["file"], database), READ_RETRY_S)
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            is_intact = False
        if is_intact:
            install(database, revision_bump(int(snapshot["revision"]), now_ms), os.environ["ETCD_INITIAL_CLUSTER"], snapshot["file"])
            return {"snapshot": snapshot, "skipped": skipped}
        skipped.append(f"{snapshot['file']} is damaged or belongs to another key file")
    return {"snapshot": None, "skipped": skipped}


def replay(data_dir: Path) -> str:
    """Applies a stopped member's whole log to its database, and returns the revision. etcd verifies the log's checksums."""
    Log(data_dir / "member").commit_all()
    with private_etcd(data_dir, "--force-new-cluster") as client:
        return client.call("maintenance/status")["header"]["revision"]


def replay_copy(member: Path, data_dir: Path) -> str:
    """Leaves a dead member's log as it is, so that it remains evidence if this is interrupted."""
    data_dir.mkdir(mode=0o700)
    subprocess.run(["cp", "--recursive", "--sparse=always", member, data_dir / "member"], check=True, capture_output=True)
    return replay(data_dir)


def later_logs(own: Position) -> list[Path]:
    """The folders of the dead voters that have every committed entry of this log, and maybe more (Raft, 5.4.1). The latest comes first."""
    found: list[tuple[int, int, Path]] = []
    for member in map(member_in, dead_members()):
        with suppress(OSError, ValueError):
            dead = Log(member).position()
            if dead.cluster_id == own.cluster_id and dead.member_id in dead.voters and (dead.term, dead.index) > (own.term, own.index):
                found.append((dead.term, dead.index, member))
    return [member for _, _, member in sorted(found, reverse=True)]


def replay_latest() -> tuple[Path, str]:
    """Returns a data folder and its revision. The recovery was allowed for the survivor's own log, so a damaged one is skipped."""
    copy = SCRATCH / "dead"
    for member in later_logs(Log(SURVIVOR / "member").position()):
        with suppress(OSError, ValueError, RuntimeError, subprocess.CalledProcessError):
            return copy, replay_copy(member, copy)
        shutil.rmtree(copy, ignore_errors=True)
    return SURVIVOR, replay(SURVIVOR)


def from_survivor() -> None:
    if not MEMBER.exists():
        data_dir, revision = replay_latest()
        SURVIVOR_REVISION.write_text(revision)
        alone = f"{os.environ['ETCD_NAME']}={os.environ['ETCD_INITIAL_ADVERTISE_PEER_URLS']}"
        bump = revision_bump(int(revision), time.time_ns() // 1_000_000)
        install(data_dir / "member/snap/db", bump, alone, revision, "--skip-hash-check")
    SURVIVOR.parent.rename(SCRATCH / "survivor")


def main() -> None:
    shutil.rmtree(SCRATCH, ignore_errors=True)
    SCRATCH.mkdir(mode=0o700)
    try:
        if sys.argv[1] == "survivor":
            from_survivor()
            return
        if not MEMBER.exists() and not REPORT.exists():
            REPORT.write_text(json.dumps(from_snapshot(sys.stdin.buffer.readline().strip(), int(sys.argv[2]))))
        if REPORT.exists():
            print(REPORT.read_text())
    except subprocess.CalledProcessError as error:
        sys.exit(error.stderr.decode(errors="replace").strip()[-300:])
    finally:
        shutil.rmtree(SCRATCH, ignore_errors=True)


if __name__ == "__main__":
    main()
