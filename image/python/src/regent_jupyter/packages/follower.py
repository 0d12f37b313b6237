"""
The service `packages`. Imports do not depend on it: it spares them the wait, and serves console scripts and Jupyter's files.

Child processes do the work, so that their memory is returned.
"""

import os
import time
from collections.abc import Callable
from contextlib import suppress

from . import caches, layout, migration
from .errors import PackagesError
from .manifest import decode

POLL_S = 5
# Listing the old environment and the caches takes dozens of lookups on every replica.
SURVEY_S = 60
MAX_RETRY_S = 600
_WATCHED = ("", "bin", layout.SITE_PACKAGES, "share/jupyter/kernels", "share/jupyter/labextensions")


class _Job:
    """A command of regent-packages that is retried ever more rarely."""

    def __init__(self, name: str, clock: Callable[[], float]) -> None:
        self._command, self._clock = layout.command(name), clock
        self._delay_s = POLL_S
        self._retry_at = 0.0

    def run(self) -> bool:
        if self._clock() < self._retry_at:
            return False
        _, status = os.waitpid(os.posix_spawn(self._command[0], self._command, os.environ), 0)
        self._delay_s = min(2 * self._delay_s, MAX_RETRY_S) if status else POLL_S
        self._retry_at = self._clock() + self._delay_s if status else 0.0
        return status == 0


def _folder_times() -> list[int]:
    paths = [f"{layout.VENV}/{folder}" for folder in _WATCHED]
    return [os.stat(path).st_mtime_ns for path in paths if os.path.exists(path)]


class Follower:
    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._migrate, self._sync, self._save = (_Job(name, clock) for name in ("migrate", "sync", "save"))
        self._survey_at = 0.0
        self._times = self._saved_times = _folder_times()

    def poll(self) -> None:
        """Raises OSError if the share is unavailable."""
        if not layout.is_current(manifest := layout.read_manifest()):
            self._sync.run()
        # Something other than pip and uv may have installed a package. It is saved once the folders have stopped changing.
        previous, self._times = self._times, _folder_times()
        if self._times == previous != self._saved_times and self._save.run():
            self._saved_times = self._times
        if self._clock() >= self._survey_at:
            self._survey_at = self._clock() + SURVEY_S
            with suppress(OSError):
                caches.link_downloads()
            if migration.is_due(decode(manifest)) and self._migrate.run():
                self._sync.run()


def follow() -> None:
    follower = Follower()
    while True:
        # `sync` reports a damaged manifest.
        with suppress(OSError, PackagesError):
            follower.poll()
        time.sleep(POLL_S)
