"""Where the members' data is. If the host provides a folder for it, /usr/lib/regent/link-etcd-data gives each container one in there."""

import fcntl
import os
from collections.abc import Iterator
from pathlib import Path

ON_HOST = Path("/mnt/regent/etcd-members")
# A rename needs one file system, so all of a member's folders are in this one.
OWN = Path("/var/lib/etcd").resolve().parent
MEMBER = OWN / "etcd/member"
# etcd's `run` script moves the member here. While it exists, the recovery is unfinished.
SURVIVOR = OWN / "etcd-survivor/data"


def is_dead(folder: Path) -> bool:
    """A container holds the lock of its folder for as long as it runs."""
    try:
        descriptor = os.open(folder, os.O_DIRECTORY | os.O_NOFOLLOW)
    except OSError:
        return False
    try:
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError:
        return False
    finally:
        os.close(descriptor)
    return True


def dead_members() -> Iterator[Path]:
    return filter(is_dead, sorted(ON_HOST.glob("*")))


def member_in(folder: Path) -> Path:
    member = folder / MEMBER.relative_to(OWN)
    return member if member.exists() else folder / SURVIVOR.relative_to(OWN) / "member"
