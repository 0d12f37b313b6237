"""The thread that maintains the store."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress

from regent_jupyter.container import remount
from regent_jupyter.container.settings import versions_bytes
from regent_jupyter.contents.staging import RETAIN_S
from regent_jupyter.contents.trees import status_of

from .store import FOLDER, Store, log

INTERVAL_S = 30
MAX_DELAY_S = 10
REPAIR_INTERVAL_S = 3600
# The pause between two walks of the trash, as a multiple of a walk's duration.
WALK_PAUSE_FACTOR = 50


def start(store: Store, changed: threading.Event, settle_deletions: Callable[[], object]) -> None:
    # A Jupyter that keeps a file open on the old mount is restarted. The next save opens a new log.
    remount.after_each_remount(store.copies.forget_log)
    threading.Thread(target=_run, args=(store, changed, settle_deletions), daemon=True).start()


def _prepare_first_save(store: Store) -> None:
    """
    Loads the highest version id while the route is still closed. If that fails, the first save loads it. A cached lookup cannot return an
    outdated index, because a replaced index keeps no other link.
    """
    if versions_bytes():
        with suppress(OSError):
            store.ids.new()


def _run(store: Store, changed: threading.Event, settle_deletions: Callable[[], object]) -> None:
    _prepare_first_save(store)
    # Leaves the share to the requests that waited for a failover.
    repair_at = measure_at = time.monotonic() + INTERVAL_S
    while True:
        changed.wait(INTERVAL_S)
        # A burst of saves becomes one batch, which does not compete with them.
        deadline = time.monotonic() + MAX_DELAY_S
        while changed.is_set() and time.monotonic() < deadline:
            changed.clear()
            time.sleep(RETAIN_S)
        try:
            if status_of(FOLDER):
                settle_deletions()
                store.saves.give_way()
                if (start := time.monotonic()) >= measure_at:
                    store.measure_trash()
                    measure_at = start + min(max(INTERVAL_S, WALK_PAUSE_FACTOR * (time.monotonic() - start)), REPAIR_INTERVAL_S)
                store.expire()
                if time.monotonic() >= repair_at:
                    store.repair()
                    store.age_last_saves()
                    repair_at = time.monotonic() + REPAIR_INTERVAL_S
        except Exception as error:
            log.warning("Cannot maintain earlier versions: %r", error)
