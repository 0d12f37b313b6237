"""
hunt.py CHANGES STALE_MS FOLDER…: applies the changes through the folders in turn, and prints the history for the file model. The folders
are views of one folder on the share. Every view is read before and after each change, and by another thread throughout. A
change of a name is followed by a pause of STALE_MS.
"""

import json
import os
import sys
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[4] / "src/operations/verify/chaos"))
import file_operation  # pyright: ignore[reportMissingImports]

NAMES = ("a", "b")
STALE_S = int(sys.argv[2]) / 1000
# As from a working directory: a path through the mount's root costs a round trip, which can hide a race.
views = {folder: f"/proc/self/fd/{os.open(folder, os.O_PATH)}" for folder in sys.argv[3:]}
changes: list[dict[str, Any]] = []
reads: list[dict[str, Any]] = []
done = threading.Event()


def now_ms() -> float:
    return time.monotonic() * 1000


def read_all() -> None:
    for client, view in views.items():
        # A listing refreshes the cached names, which would hide a timeout that is too long.
        if STALE_S == 0:
            os.listdir(view)
        for name in NAMES:
            start = now_ms()
            content = file_operation.read(f"{view}/{name}")
            reads.append({"client": client, "file": name, "content": content, "startMs": start, "endMs": now_ms()})


def keep_reading() -> None:
    while not done.wait(0.01):
        # An open that races with a replacement may fail with ESTALE.
        with suppress(OSError):
            read_all()


def apply(change: dict[str, Any], client: str, held: ExitStack) -> None:
    paths = {key: f"{views[client]}/{change[key]}" for key in ("file", "to") if key in change}
    # A replaced file that lives on is what GlusterFS' own invalidation misses.
    if change.get("keep") == "linked":
        os.link(paths["file"], f"{paths['file']}.{time.monotonic_ns()}")
    if change.get("keep") == "open":
        held.enter_context(open(paths["file"], "rb"))  # noqa: SIM115
    read_all()
    start = now_ms()
    file_operation.run({**change, **paths})
    changes.append({"client": client, "change": change, "isAcknowledged": True, "startMs": start, "endMs": now_ms()})
    if change["kind"] in ("replace", "rename", "delete"):
        time.sleep(STALE_S)


reader = threading.Thread(target=keep_reading, daemon=True)
reader.start()
with ExitStack() as stack:
    for turn, each in enumerate(json.loads(sys.argv[1])):
        apply(each, list(views)[turn % len(views)], stack)
    read_all()
done.set()
reader.join()
print(json.dumps({"changes": changes, "reads": reads}))
