"""
Stops the program that fills the container's disk, and tells its notebook and the daemon. Its files stay, unless the disk is critically
full because of a large one.

While `GUARDED` exists, the cluster's guard (src/domain/containers/disk-guard.ts) does not evict this container.
"""

import asyncio
import logging
import os
import signal
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import psutil

from regent_jupyter.container import share, temporary_files
from regent_jupyter.container.disk_blame import LEAST_BYTES, MIB
from regent_jupyter.container.disk_watch import DiskWatch, Finding, critical_bytes, free_bytes, still_writing
from regent_jupyter.packages.disk import threshold_bytes
from regent_sessions import signal_all

from .hosted import Hosted
from .job_runs import Run
from .kernel import Kernel
from .kill_report import append_report
from .table import Table

GUARDED = Path("/run/regent/kernels/disk-guarded")
FASTEST_WRITE_BYTES_PER_S = 4 << 30
MIN_INTERVAL_S, MAX_INTERVAL_S = 0.1, 2
INTERRUPT_GRACE_S = 1
log = logging.getLogger("kernels")

type Owner = Hosted | Run


def _name_of(owner: Owner) -> str:
    if isinstance(owner, Run):
        return f"job {owner.order['job']}" if owner.order else "a job"
    if isinstance(owner, Kernel):
        return next((session[1] for session in owner.record["sessions"]), None) or "a kernel"
    return "a terminal"


def _delete_large(finding: Finding) -> list[temporary_files.File]:
    """The alternative is an eviction, which loses every file of the container, or a block on every user's writes."""
    inodes = {file.inode for file in finding.blame.files}
    large = [file for file in temporary_files.walk(temporary_files.ROOTS) if file.inode in inodes and file.size >= LEAST_BYTES]
    return [file for file in large if temporary_files.delete(file, temporary_files.ROOTS)]


class DiskGuard:
    def __init__(self, table: Table) -> None:
        self._table = table
        self._watch = DiskWatch()
        # The container's files have left the disk critically full, and this guard can do no more.
        self._has_failed = False
        self._is_guarded: bool | None = None

    async def run(self) -> None:
        while True:
            interval_s = MAX_INTERVAL_S
            try:
                interval_s = await self._poll() / FASTEST_WRITE_BYTES_PER_S
            except Exception:
                log.exception("cannot check the disk")
            await asyncio.sleep(max(MIN_INTERVAL_S, min(MAX_INTERVAL_S, interval_s)))

    async def _poll(self) -> int:
        """Returns the free space above the threshold."""
        threshold = threshold_bytes()
        free = free_bytes(threshold)
        # A cluster that blocks the users' writes lives on its reserve, and needs no eviction.
        self._has_failed &= free < critical_bytes(threshold) and not share.reserved_bytes()
        self._set_guarded(not self._has_failed)
        if threshold > 0 and self._watch.is_due(free, threshold) and (finding := await asyncio.to_thread(self._watch.check, threshold)):
            await self._handle(finding, threshold)
            self._has_failed = free_bytes(threshold) < critical_bytes(threshold)
        return free - threshold

    def _set_guarded(self, is_guarded: bool) -> None:
        if is_guarded != self._is_guarded:
            if is_guarded:
                GUARDED.touch()
            else:
                GUARDED.unlink(missing_ok=True)
            self._is_guarded = is_guarded

    async def _handle(self, finding: Finding, threshold: int) -> None:
        path, free_mib = finding.blame.path, free_bytes(threshold) // MIB
        cause = f"The disk is nearly full ({free_mib} MiB free) because of {path}."
        owners = self._owners_of(finding.writers)
        if finding.writers:
            await self._stop(finding.writers, owners, f"{cause} Regent stopped the program that wrote it. Delete what you do not need.")
        free = free_bytes(threshold)
        deleted = await asyncio.to_thread(_delete_large, finding) if free < critical_bytes(threshold) else []
        if deleted:
            # `fallocate` leaves no trace of its caller, so every kernel that may have called it is told.
            for owner in owners or [each for each in self._table.kernels if each.activity == "busy" or each.active_at >= finding.since - 1]:
                if isinstance(owner, Hosted):
                    owner.notify(f"The disk was full, so Regent deleted what had filled it: {', '.join(file.path for file in deleted)}")
        if finding.writers or deleted:
            self._watch.forget()
            writer = ", ".join(map(_name_of, owners)) or ("a program" if finding.writers else "")
            deleted_mib = sum(file.size for file in deleted) // MIB
            append_report({"diskFilledBy": path, "stopped": writer, "deletedMib": deleted_mib, "freeMib": min(free_mib, free // MIB)})

    async def _stop(self, pids: set[int], owners: list[Owner], reason: str) -> None:
        """Also interrupts the cell or ends the job, which might otherwise start the writer again."""
        cells: set[int] = set()
        for owner in owners:
            if isinstance(owner, Run):
                owner.stop = owner.stop or ("failed", reason)
                owner.kill()
                continue
            owner.notify(reason)
            if isinstance(owner, Kernel) and owner.child and owner.activity == "busy":
                cells.add(owner.child.pid)
        signal_all(pids | cells, signal.SIGINT)
        await asyncio.sleep(INTERRUPT_GRACE_S)
        signal_all(await asyncio.to_thread(still_writing, pids), signal.SIGKILL)

    def _owners_of(self, pids: Iterable[int]) -> list[Owner]:
        family: set[int] = set()
        for pid in pids:
            with suppress(psutil.Error, OSError):
                family |= {pid, os.getsid(pid), *(parent.pid for parent in psutil.Process(pid).parents())}
        return [one for one in (*self._table.hosted.values(), *self._table.runs.active.values()) if one.child and one.child.pid in family]
