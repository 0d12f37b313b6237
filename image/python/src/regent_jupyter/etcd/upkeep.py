"""Maintains this container's etcd member: accounts, the usage record and space. It also runs while the daemon is paused or down."""

import os
import subprocess
import threading
import time
from pathlib import Path

from regent_etcd import settings
from regent_jupyter.container.inotify import FolderWatch

from .accounts import enable_authentication, reset_root_password
from .client import FAILURES, Client, RefusedError
from .space import Space, is_leader
from .status import serve_status
from .usage import REQUEST, detect_writes, record_use

DATABASE = Path("/var/lib/etcd/member/snap/db")
JOINED = Path("/run/regent/etcd-joined")
ETCD_PID = Path("/etc/service/etcd/supervise/pid")
# runit pauses for a second before it restarts a service that is younger than this.
RESTART_AGE_S = 1
TICK_S = 0.1
# An unchanged database is checked this often.
IDLE_S = 5
# Reading the authentication status is itself a Raft entry.
ACCOUNTS_EVERY_S = 60


def finish_join(client: Client) -> None:
    """
    A new member serves clients once it has applied its own announcement. If that entry arrives within a Raft snapshot, etcd misses it and
    retries only after 6 s. A restart announces the member at once.
    """
    JOINED.touch()
    while True:
        has_snapshot = any(DATABASE.parent.glob("*.snap")) and not any(DATABASE.parent.glob("*.snap.db"))
        try:
            client.call("maintenance/status", timeout_s=TICK_S)
            return
        except RefusedError:
            return
        except FAILURES:
            if has_snapshot and time.time() - ETCD_PID.stat().st_mtime >= RESTART_AGE_S:
                break
            time.sleep(TICK_S / 2)
    print("restarting etcd, which has its snapshot and does not serve yet", flush=True)
    subprocess.run(["/usr/lib/regent/restart-etcd"], check=False)


def main() -> None:
    used = threading.Event()
    for task in (detect_writes, record_use):
        threading.Thread(target=task, args=(used,), daemon=True).start()
    threading.Thread(target=serve_status, daemon=True).start()
    client = Client()
    if settings()["ETCD_INITIAL_CLUSTER_STATE"] == "existing" and not JOINED.exists():
        finish_join(client)
    space = Space(client, int(settings()["REGENT_ETCD_QUOTA_BYTES"]))
    checked_version, check_at, accounts_at, last_error = 0, 0.0, 0.0, ""
    changes = FolderWatch(DATABASE.parent, REQUEST.parent)
    while True:
        changes.wait(check_at - time.monotonic())
        # Clearing the alarm is a change too. The daemon's write of the serving lease must fit in before the alarm is raised again.
        time.sleep(TICK_S)
        if os.path.lexists(REQUEST):
            used.set()
        try:
            version, now = DATABASE.stat().st_mtime_ns, time.monotonic()
            if version == checked_version and now < check_at:
                continue
            status = client.call("maintenance/status")
            if is_leader(status) and now >= accounts_at:
                enable_authentication(client)
                accounts_at = now + ACCOUNTS_EVERY_S
            space.check(status)
            checked_version, check_at = version, now + IDLE_S
        except FAILURES as error:
            check_at = 0.0
            if str(error) != last_error:
                last_error = str(error)
                print(f"etcd upkeep will retry: {error}", flush=True)
            if "authentication failed" in last_error:
                reset_root_password()


if __name__ == "__main__":
    main()
