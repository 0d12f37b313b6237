"""
Records whether users write to etcd. A lagging survivor cannot tell that from its own data, so the record is a file in the share.

The notebook user gets the login for writing only after the record is stored, and root's `etcdctl` waits for the same. A client with its
own certificate bypasses that; a watch records its first write a moment later.

`main` prints `used` or `unused`, and fails if the share is unavailable.
"""

import os
import threading
import time
from pathlib import Path

from regent_etcd import decoded, encoded
from regent_snapshot import open_folder

from .accounts import RESERVED_PREFIXES, notebook_password, user_ranges
from .client import FAILURES, Client

RECORD = "etcd-in-use"
# /usr/local/bin/etcd-login creates the first and waits for the second.
REQUEST = Path("/run/regent/etcd-user/wanted")
LOGIN = Path("/run/regent/etcd-login")
RETRY_S = 0.2


def detect_writes(used: threading.Event) -> None:
    client = Client()
    while not used.is_set():
        try:
            counts = [client.call("kv/range", {**keys, "count_only": True}) for keys in user_ranges()]
            everything = {"key": encoded(b"\0"), "range_end": encoded(b"\0"), "start_revision": int(counts[0]["header"]["revision"]) + 1}
            has_keys = any("count" in answer for answer in counts)
            if has_keys or any(not decoded(event["kv"]["key"]).startswith(RESERVED_PREFIXES) for event in client.watch(everything)):
                used.set()
        except FAILURES:
            pass  # The member is starting, or has no quorum.
        time.sleep(RETRY_S)


def record_use(used: threading.Event) -> None:
    """Runs in a thread of its own, because the share may hang."""
    used.wait()
    while not LOGIN.exists():
        try:
            store_record()
            pending = LOGIN.with_suffix(".new")
            pending.write_text(f"notebook:{notebook_password()}\n")
            pending.rename(LOGIN)
        except (OSError, SystemExit):
            time.sleep(RETRY_S)


def store_record() -> None:
    folder = open_folder((".regent",))
    try:
        with open(os.open(RECORD, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600, dir_fd=folder), "wb") as record:
            os.fsync(record.fileno())
    finally:
        os.close(folder)


def main() -> None:
    print("used" if LOGIN.exists() or RECORD in os.listdir(open_folder((".regent",))) else "unused")
