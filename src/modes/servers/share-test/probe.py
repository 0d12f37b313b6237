"""
One host's side of the share test. It runs as root before anything is installed, and answers the requests of probe.ts.

    SHARE/NAME/           only root can enter it, so the notebooks of a running cluster cannot redirect the test
    SHARE/NAME/work/N/    the files of host N, which the next host reads
"""

import errno
import fcntl
import json
import os
import shutil
import signal
import stat
import subprocess
import sys
import time
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

LOCKS = {"fcntl": fcntl.lockf, "flock": fcntl.flock}
FOLDER = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW
COUNTER_BYTES = 4096


@contextmanager
def operation(name: str) -> Generator[None]:
    try:
        yield
    except OSError as error:
        raise OSError(error.errno, f"cannot {name}: {error.strerror}") from error


def expect(condition: bool) -> None:
    if not condition:
        raise OSError(errno.EIO, "it succeeds with a wrong result")


def expect_owner(path: str, uid: int) -> None:
    if (owner := os.stat(path).st_uid) != uid:
        raise OSError(errno.EPERM, f"its owner is uid {owner}")


def expect_taken(create: Callable[[], object]) -> None:
    with suppress(FileExistsError):
        create()
        expect(False)


def write(path: str, text: str) -> None:
    with open(path, "x") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def remove_work(top: int) -> None:
    """Retries, because after an interruption the other hosts may still be writing."""
    for _ in range(5):
        shutil.rmtree("work", dir_fd=top, ignore_errors=True)
        if not os.listdir(top):
            return
        time.sleep(0.2)


class Probe:
    def __init__(self) -> None:
        self._descriptors: dict[str, int] = {}
        self._removal = ExitStack()

    def _open(self, path: str) -> int:
        """Keeps the file open, as a database does. Opening it again would refresh the client's cache."""
        if path not in self._descriptors:
            self._descriptors[path] = os.open(path, os.O_RDWR)
        return self._descriptors[path]

    def enter(self, share: str) -> dict[str, object]:
        with operation("enter the share"):
            os.chdir(share)
        query = ["findmnt", "--json", "--list", "--output=TARGET,FSTYPE", "--target", os.getcwd()]
        # An automounted file system follows its trigger.
        mount = json.loads(subprocess.check_output(query))["filesystems"][-1]
        return {"type": mount["fstype"], "isMountPoint": mount["target"] == os.getcwd()}

    def create(self, name: str) -> None:
        with operation("create a folder as root"):
            share = os.open(".", FOLDER)
            os.mkdir(name, 0o700)
            self._removal.callback(os.rmdir, name, dir_fd=share)
            top = os.open(name, FOLDER)
            os.mkdir("work", dir_fd=top)
            self._removal.callback(remove_work, top)

    def sees(self, path: str) -> bool:
        with suppress(FileNotFoundError):
            return bool(os.lstat(path))
        return False

    def join(self, name: str, own: str, uid: int) -> None:
        """Creates this host's folder, and continues as the containers' user."""
        with operation("create a folder that belongs to root"):
            for folder in (name, "work"):
                os.fchdir(os.open(folder, FOLDER))
                expect_owner(".", 0)
            os.mkdir(own)
        with operation(f"give a folder to uid {uid}"):
            # A default ACL of the share overrides the umask.
            for folder in (".", own):
                os.chmod(folder, 0o755)
            os.chown(own, uid, uid)
            expect_owner(own, uid)
        os.setgroups([])
        os.setegid(uid)
        os.seteuid(uid)
        with operation(f"write a file as uid {uid}"):
            for file in (*LOCKS, "saved"):
                write(f"{own}/{file}", "old")
            write(f"{own}/counter", "0".ljust(COUNTER_BYTES))
            expect_owner(f"{own}/saved", uid)

    def operate(self, own: str) -> None:
        """Tries what saves, earlier versions and the jobs' ledger do."""
        os.mkdir(folder := f"{own}/operations")
        write(file := f"{folder}/file", "content")
        with operation("create a file exclusively"):
            expect_taken(lambda: write(file, ""))
        with operation("create a hard link"):
            os.link(file, f"{folder}/link")
            expect(os.path.samefile(file, f"{folder}/link"))
            expect_taken(lambda: os.link(f"{own}/saved", file))
        with operation("create a symbolic link"):
            os.symlink("file", f"{folder}/symlink")
            expect(Path(f"{folder}/symlink").read_text() == "content")
        with operation("use names that are long, or differ only in case"):
            for name in ("FILE", ".~:".ljust(255, "n")):
                write(f"{folder}/{name}", "")
        with operation("set the size and the time of a file"):
            os.truncate(file, 1)
            os.utime(file, (1e9, 1e9))
            expect((os.stat(file).st_size, os.stat(file).st_mtime) == (1, 1e9))
        with open(f"{folder}/staged", "xb", buffering=0) as staged:
            with operation("set the mode of a file"):
                os.fchmod(staged.fileno(), 0o444)
                expect(stat.S_IMODE(os.stat(staged.name).st_mode) == 0o444)
            with operation("rename an open file over another"):
                os.replace(staged.name, file)
                os.fsync(staged.fileno())
        with operation("sync, rename and delete a folder"):
            os.fsync(descriptor := os.open(folder, FOLDER))
            os.close(descriptor)
            os.rename(folder, f"{folder}-renamed")
            shutil.rmtree(f"{folder}-renamed")

    def lock(self, folder: str, kind: str) -> bool:
        with operation(f"take an {kind} lock"), suppress(BlockingIOError, PermissionError):
            LOCKS[kind](self._open(f"{folder}/{kind}"), fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        return False

    def postdate(self, folder: str) -> None:
        """Imitates a writer whose clock is ahead. Some clients drop their cache only when the modification time grows."""
        os.utime(f"{folder}/counter", (time.time(), time.time() + 60))

    def count(self, folder: str) -> int:
        """Increments the counter under a lock, and returns its new value."""
        counter = self._open(f"{folder}/counter")
        fcntl.lockf(counter, fcntl.LOCK_EX)
        try:
            # SQLite also checks the size before it reads.
            os.fstat(counter)
            value = int(os.pread(counter, COUNTER_BYTES, 0)) + 1
            os.pwrite(counter, str(value).ljust(COUNTER_BYTES).encode(), 0)
            os.fsync(counter)
            return value
        finally:
            fcntl.lockf(counter, fcntl.LOCK_UN)

    def read(self, path: str) -> str | None:
        """Returns None for a missing file. Like Jupyter, it calls stat first, which clients answer from their cache."""
        with suppress(FileNotFoundError):
            size = os.stat(path).st_size
            return Path(path).read_text()[:size]
        return None

    def names(self, folder: str) -> list[str]:
        return os.listdir(folder)

    def add(self, path: str, text: str) -> None:
        write(path, text)

    def replace(self, staged: str, path: str) -> None:
        """Saves as Jupyter does. The old file lives on under another name, so a client that has cached it gets no error."""
        # The operations' check reports missing hard links.
        with suppress(OSError):
            os.link(path, f"{path}.previous")
        os.replace(staged, path)

    def release(self) -> None:
        while self._descriptors:
            with suppress(OSError):
                os.close(self._descriptors.popitem()[1])

    def remove(self) -> None:
        self.release()
        os.seteuid(os.getuid())
        os.chdir("/")
        with operation("delete the folder of the test"):
            self._removal.close()


def main() -> None:
    # The folder must be deleted even if a hung mount returns after the workstation has gone.
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    os.umask(0o022)
    probe = Probe()
    try:
        for line in filter(str.strip, sys.stdin):
            request = json.loads(line)["regent"]
            try:
                message = {"reply": getattr(probe, request["operation"])(*request["input"])}
            except (OSError, ValueError) as error:
                message = {"failure": getattr(error, "strerror", "a file has content that no host wrote")}
            # A login script may have printed an incomplete line.
            print("", json.dumps({"regent": message}), sep=os.linesep, flush=True)
    finally:
        probe.remove()


if __name__ == "__main__":
    main()
