"""
keep_mounted.py RECORD TREE STORAGE…: keeps each data folder of the file RECORD mounted at its own path below STORAGE/data.

TREE holds the mount points and `.folders.json`, the state that commands and containers read. Only its read-only copies in each STORAGE have
mounts. This process never accesses a data folder, so it can always report on one, disconnect it, and exit.
"""

import json
import os
import re
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

import linux
import worker
from views import Folder, revoke_writes, unmount_views

TICK_S, RETRY_S, UNRESPONSIVE_S, DISCONNECT_S = 0.25, 2, 5, 30
# Any process can wait briefly while it exits.
BLOCKING_TICKS = 6
UNRESPONSIVE = "does not respond"


class Keeper:
    """Supervises the worker of one folder."""

    def __init__(self, folder: Folder, root: str) -> None:
        self.folder = folder
        self.is_mounted = False
        self.problem = ""
        self._target = root + folder["path"]
        self._start()

    def _start(self) -> None:
        self._mounts = worker.mounts_of(self.folder)
        self._changed_at = time.monotonic()
        self._is_running = True
        self._blocking_ticks = 0
        self._reports, writer = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self._pid = os.fork()
        if self._pid == 0:
            _work(self.folder, self._target, writer)
        os.close(writer)

    def tick(self) -> None:
        quiet_s = time.monotonic() - self._changed_at
        if not self._is_running:
            # While the last worker is stuck in this mount, another would only get stuck too.
            if quiet_s > RETRY_S and (not os.path.exists(f"/proc/{self._pid}") or self._mounts != worker.mounts_of(self.folder)):
                self._start()
            return
        try:
            lines = os.read(self._reports, 1 << 20).splitlines()
            self.is_mounted, self.problem = json.loads(lines[-1]) if lines else (False, "has lost its worker process")
            self._changed_at = time.monotonic()
            self._mounts = worker.mounts_of(self.folder)
            has_failed = not self.is_mounted
        except BlockingIOError:
            if quiet_s > UNRESPONSIVE_S:
                self.problem = UNRESPONSIVE
            # A write resumes when its file server is back, so it is not aborted unless the operator has replaced the mount.
            may_resume = self.is_mounted and self.folder["isWritable"] and self._mounts == worker.mounts_of(self.folder)
            has_failed = quiet_s > DISCONNECT_S and not may_resume
        is_blocking = self.is_mounted and self.problem in (UNRESPONSIVE, worker.STALLED) and _is_killed_process_waiting(self._target)
        self._blocking_ticks = self._blocking_ticks + 1 if is_blocking else 0
        if has_failed or self._blocking_ticks >= BLOCKING_TICKS:
            self.stop()

    def stop(self) -> None:
        if not self._is_running:
            return
        for process in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if self._pid in (pid := int(process.name), os.getpgid(pid)):
                    _leave_cgroups(pid)
        for kill in (os.killpg, os.kill):
            with suppress(ProcessLookupError):
                kill(self._pid, signal.SIGKILL)
        unmount_views(self._target)
        os.close(self._reports)
        self._is_running = self.is_mounted = False
        self._changed_at = time.monotonic()


def _work(folder: Folder, target: str, reports: int) -> None:
    def report(is_mounted: bool, problem: str) -> None:
        os.write(reports, f"{json.dumps([is_mounted, problem])}\n".encode())

    try:
        os.setpgid(0, 0)
        linux.die_with_parent()
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        for warning in worker.serve(folder, target):
            report(True, warning)
    except Exception as error:
        report(False, str(error) if isinstance(error, worker.UnavailableError) else f"is unavailable: {getattr(error, 'strerror', error)}")
        # An exit would kill the relay before it has left the service's cgroups.
        signal.pause()
    finally:
        os._exit(1)


def _leave_cgroups(pid: int) -> None:
    """Moves a process to the root cgroups. If it outlasts SIGKILL, neither `down` nor systemd then waits for it."""
    for mount in linux.mounts():
        if mount.type in ("cgroup", "cgroup2") and mount.path.startswith("/sys/fs/cgroup"):
            with suppress(OSError):
                Path(mount.path, "cgroup.procs").write_text(str(pid))


def _is_killed_process_waiting(view: str) -> bool:
    """Whether a killed process of a container with this view cannot exit, which would delay a failover or a kernel's restart."""
    devices = {mount.device for mount in linux.mounts() if mount.path == view}
    for process in filter(str.isdecimal, os.listdir("/proc")):
        with suppress(OSError):
            for task in Path(f"/proc/{process}/task").iterdir():
                status = (task / "status").read_bytes()
                if not re.search(rb"NSpid:\t\d+\t", status):
                    break
                is_killed = any(int(mask, 16) >> (signal.SIGKILL - 1) & 1 for mask in re.findall(rb"Pnd:\t([0-9a-f]{16})", status))
                if is_killed and b"State:\tD" in status and any(mount.device in devices for mount in linux.mounts(str(task))):
                    return True
    return False


def _create_mount_point(storage: str) -> None:
    """Creates `data` in a storage folder, which is a read-only bind mount on a local cluster, and a read-only tmpfs on a server."""
    folder = os.open(storage, os.O_PATH)
    writable = linux.clone(folder, 0, cleared=linux.RDONLY)
    flags = linux.MS_REMOUNT | linux.NOSUID | linux.NODEV
    if is_read_only := os.statvfs(writable).f_flag & os.ST_RDONLY:
        linux.call("mount", 0, storage, 0, flags, 0)
    os.mkdir("data", dir_fd=writable)
    if is_read_only:
        linux.call("mount", 0, storage, 0, flags | linux.RDONLY, 0)
    os.close(writable)
    os.close(folder)


def _mount_roots(tree: str, roots: list[str]) -> None:
    """Mounts the tree on each root. They are peers, so a view in the first appears in all of them, and in running containers."""
    for root in roots:
        if (storage := os.path.dirname(root)) not in {mount.path for mount in linux.mounts()}:
            sys.exit(f"{storage} is not mounted yet")
        unmount_views(root)
        if not os.path.isdir(root):
            _create_mount_point(storage)
    os.makedirs(tree, exist_ok=True)
    linux.attach(linux.clone(os.open(tree, os.O_PATH), linux.RDONLY), roots[0])
    for root in roots[1:]:
        linux.call("mount", roots[0], root, 0, linux.MS_BIND, 0)


def _add(folder: Folder, tree: str, root: str) -> Keeper:
    for parent in reversed(Path(folder["path"]).parents):
        os.makedirs(f"{tree}{parent}", exist_ok=True)
        os.chmod(f"{tree}{parent}", 0o755)
    # Without permissions, the mount point never passes for an empty folder.
    os.makedirs(tree + folder["path"], exist_ok=True)
    os.chmod(tree + folder["path"], 0)
    return Keeper(folder, root)


def _publish(tree: str, keepers: list[Keeper]) -> None:
    text = json.dumps([{"folder": each.folder, "isMounted": each.is_mounted, "problem": each.problem} for each in keepers])
    if not (file := Path(tree, ".folders.json")).exists() or file.read_text() != text:
        file.with_suffix(".new").write_text(text)
        file.with_suffix(".new").replace(file)
        for each in keepers:
            print(f'"{each.folder["given"]}"', each.problem or ("is mounted" if each.is_mounted else "is not mounted"), flush=True)


def main() -> None:
    record, tree, *storages = sys.argv[1:]
    roots = [f"{os.path.realpath(storage)}/data" for storage in storages]
    os.umask(0o022)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    _mount_roots(tree, roots)
    keepers: list[Keeper] = []
    try:
        # If a root is unmounted, the service manager starts this program again.
        while all(os.path.samefile(root, tree) for root in roots):
            folders = json.loads(Path(record).read_bytes())
            for keeper in keepers:
                if keeper.folder in folders:
                    keeper.tick()
                else:
                    if keeper.folder["isWritable"]:
                        revoke_writes(tree, keeper.folder["path"])
                    keeper.stop()
            keepers = [next((each for each in keepers if each.folder == one), None) or _add(one, tree, roots[0]) for one in folders]
            _publish(tree, keepers)
            if signal.sigtimedwait([signal.SIGTERM], TICK_S):
                break
    finally:
        for keeper in keepers:
            keeper.stop()
            keeper.problem = ""
        for root in roots:
            unmount_views(root)
        _publish(tree, keepers)


if __name__ == "__main__":
    main()
