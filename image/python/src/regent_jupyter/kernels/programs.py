"""
Finds the programs that users run in terminals, in SSH logins, below an idle kernel and in the background, and an idle kernel's threads. The
planned removal of this container waits for them. A program is named without its arguments, which may hold secrets.
"""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from regent_jupyter.container.kernel_threads import with_working_threads

SHELLS = {"bash", "sh", "dash", "zsh", "fish", "ksh", "mksh", "csh", "tcsh"}
OPTIONS_WITH_VALUE = {b"--rcfile", b"--init-file", b"-o", b"-O"}
# These only serve other programs, and never exit by themselves.
HELPERS = {"tmux: server", "tmux: client", "screen", "ssh-agent", "gpg-agent", "dirmngr", "keyboxd", "scdaemon", "sshd-session"}
# The command lines of a pool's workers and trackers contain one of these.
POOLS = (b"multiprocessing.", b"loky.", b"debugpy")
# Part of the command line of a kernel, of the programs that wrap it, and of its forks.
CONNECTION_FILE = re.compile(rb"/kernel-[\w-]+\.json")
# /usr/lib/regent/login and regent_checkpoint set this for Regent's own commands.
OWN_COMMAND = b"REGENT_OWN_COMMAND=1"
# /usr/lib/regent/expendable gives it to everything that a user starts.
USERS_OOM_SCORE = b"1000"
PF_FORKNOEXEC = 0x40
NAMES_PER_PLACE = 3
LOGIN, BACKGROUND = "an SSH login", "the background"


class Process(NamedTuple):
    pid: int
    name: str
    state: str
    parent: int
    uid: int
    has_executed: bool


class Owners(NamedTuple):
    """The processes whose descendants have a known origin."""

    supervisor: int
    # The place of each child that the supervisor has started; None for a busy kernel or a job. It has adopted its other children.
    children: Mapping[int, str | None]
    # The processes of operators' logins as root. Regent's own commands are root's other logins.
    operators: Collection[int]
    # Those of the children that are kernels.
    kernels: Collection[int] = ()


def running_programs(owners: Owners) -> list[str]:
    """Returns a label for each program, such as `rsync in terminal 1`."""
    processes = {process.pid: process for process in _processes()}
    names: defaultdict[str, list[str]] = defaultdict(list)
    for process in processes.values():
        with suppress(FileNotFoundError, ProcessLookupError):
            if (place := _place(process, processes, owners)) and _is_working(process):
                names[place].append(process.name)
    # A kernel's command may be a wrapper, which starts the kernel as its descendant.
    kernels = {pid: kernel for pid in processes if (kernel := _kernel_above(pid, processes, owners)) is not None}
    for pid in with_working_threads(kernels):
        names[str(owners.children[kernels[pid]])].insert(0, "a thread")
    return [f"{name} in {place}" for place, found in names.items() for name in _most_telling(found)]


def _kernel_above(pid: int, processes: Mapping[int, Process], owners: Owners) -> int | None:
    """Returns the idle kernel that is the process or one of its ancestors."""
    for _ in processes:
        if pid in owners.kernels or pid not in processes:
            break
        pid = processes[pid].parent
    return pid if pid in owners.kernels and pid in owners.children else None


def _most_telling(names: list[str]) -> list[str]:
    return list(dict.fromkeys([name for name in names if name not in SHELLS] or names))[:NAMES_PER_PLACE]


def _read(pid: int, file: str) -> bytes:
    with suppress(PermissionError):
        return Path(f"/proc/{pid}/{file}").read_bytes()
    return b""


def _processes() -> Iterator[Process]:
    for pid in sorted(map(int, filter(str.isdigit, os.listdir("/proc")))):
        with suppress(OSError, IndexError):
            # The name is in parentheses, and may contain some (proc(5)).
            head, _, tail = _read(pid, "stat").decode(errors="replace").rpartition(")")
            fields = tail.split()
            uid = int(_read(pid, "status").partition(b"\nUid:")[2].split()[0])
            if fields[0] not in "ZX":
                yield Process(pid, head.partition("(")[2], fields[0], int(fields[1]), uid, not int(fields[6]) & PF_FORKNOEXEC)


def _place(process: Process, processes: Mapping[int, Process], owners: Owners) -> str | None:
    """Returns where a user has started the process, or None if it is not a user's program."""
    ancestor = process
    # Process ids are reused, so the parents that were read at different times may form a cycle.
    for _ in processes:
        if ancestor.pid in owners.kernels and (ancestor == process or _serves_kernel(process)):
            return None
        if ancestor.pid in owners.children:
            return owners.children[ancestor.pid]
        if ancestor.pid in owners.operators:
            return LOGIN
        if ancestor.name == "sshd-session":
            is_users = ancestor.uid == os.getuid() and _is_expendable(process)
            return LOGIN if is_users and not _is_own(process) else None
        if ancestor.parent == owners.supervisor:
            return BACKGROUND
        if ancestor.name == "runsv":
            return None
        if ancestor.parent not in processes:
            break
        ancestor = processes[ancestor.parent]
    return BACKGROUND if process.uid == os.getuid() and _is_expendable(process) else None


def _serves_kernel(process: Process) -> bool:
    """Libraries keep workers for as long as their kernel lives, so a worker is work only while it computes."""
    command = _read(process.pid, "cmdline")
    is_kernel = CONNECTION_FILE.search(command) is not None
    if _is_own(process) or (is_kernel and process.has_executed):
        return True
    return (is_kernel or any(pool in command for pool in POOLS)) and process.state not in "RD"


def _is_own(process: Process) -> bool:
    return OWN_COMMAND in _read(process.pid, "environ").split(b"\0")


def _is_expendable(process: Process) -> bool:
    return _read(process.pid, "oom_score_adj").strip() == USERS_OOM_SCORE


def _is_working(process: Process) -> bool:
    if process.name not in SHELLS:
        return process.name not in HELPERS
    # A shell without a script waits for input, unless it is a subshell or runs a loop of built-in commands.
    return process.state in "RD" or not process.has_executed or _has_script(_read(process.pid, "cmdline").split(b"\0")[:-1])


def _has_script(command: list[bytes]) -> bool:
    """Whether a shell was started with a file or with the text of `-c`."""
    return any(not word.startswith(b"-") and before not in OPTIONS_WITH_VALUE for before, word in pairwise(command))
