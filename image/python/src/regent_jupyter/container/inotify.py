"""Waits for changes in folders, with inotify(7)."""

import ctypes
import os
import select
from pathlib import Path

IN_MODIFY, IN_MOVED_TO, IN_CREATE, IN_MOVE_SELF = 0x2, 0x80, 0x100, 0x800
EVENTS = IN_MODIFY | IN_MOVED_TO | IN_CREATE | IN_MOVE_SELF

libc = ctypes.CDLL(None)


class FolderWatch:
    def __init__(self, *folders: Path) -> None:
        self._folders = [bytes(folder) for folder in folders]
        self._inotify: int = libc.inotify_init1(os.O_CLOEXEC)
        self._watches: list[int] = []

    def wait(self, timeout_s: float) -> None:
        """
        Returns when a file was created or written since the previous call, or after the timeout. Returns at once if a change could have
        been missed: a folder is absent or was replaced, or inotify is unavailable.
        """
        previous = self._watches
        self._watches = [libc.inotify_add_watch(self._inotify, folder, EVENTS) for folder in self._folders]
        if -1 in self._watches or self._watches != previous:
            return
        if select.select([self._inotify], [], [], max(0, timeout_s))[0]:
            os.read(self._inotify, 1 << 16)
