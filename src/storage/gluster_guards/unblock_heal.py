"""unblock_heal STATE VOLUME BRICK LOG STAMP ENTER: works around two bugs that keep a folder from ever healing.

STATE is glusterd's folder, LOG the brick's log, and ENTER runs a command in glusterd's namespaces. STAMP's mtime is the start of the last
run that succeeded.
"""

import os
import re
import stat
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from .layout import handle_of, other_bricks, read_fields

# A brick's record of what another brick has missed has three 32-bit counters: data, metadata and entries.
METADATA = slice(4, 8)
ENTRIES = slice(8, 12)

MISTAKEN_FOLDER = re.compile(rb"(?m)^\[([-\d]+ [:.\d]+) \+0000\] E \[MSGID: 115005\] \S+ \S+ [-\w]{36}: parent type not directory")
LOG_TAIL_BYTES = 500_000
INODE_LIMIT = "network.inode-lru-limit"
# GlusterFS' default. `volume reset` would not change a running brick.
NORMAL_LIMIT = "16384"
# 0 means unlimited.
LOWEST_LIMIT = "1"


def attributes_of(path: Path) -> dict[str, bytes]:
    return {name: os.getxattr(path, name, follow_symlinks=False) for name in os.listxattr(path, follow_symlinks=False)}


def records_to_drop(store: Path, link: dict[str, bytes], others: list[str]) -> Iterator[str]:
    for place in (os.fsdecode(value) for name, value in link.items() if name.startswith("trusted.gfid2path.")):
        folder = attributes_of(handle_of(store, place.partition("/")[0]).resolve())
        behind = [other for other in others if any(folder.get(other, b"")[ENTRIES])]
        if behind != others:
            # Of the folder's two sources, one keeps its record, and the link's metadata heals from there.
            yield from (other for other in behind if other != others[0])
        elif (store / "indices/entry-changes" / place).exists():
            # This brick is the only source, and the name is new. The heal restores the record, unless the link was only renamed.
            yield from behind


def release_links(brick: Path, others: list[str]) -> None:
    """
    Clears the pending metadata counters that keep symbolic links from healing. GlusterFS cannot recreate a symbolic link on a brick if all
    sources record its metadata as missed there (upstream issue 4064).
    """
    store = brick / ".glusterfs"
    for gfid in os.listdir(store / "indices/xattrop"):
        handle = handle_of(store, gfid)
        try:
            status = handle.lstat()
            # A folder's handle is a link too, but with one name.
            if not stat.S_ISLNK(status.st_mode) or status.st_nlink == 1:
                continue
            link = attributes_of(handle)
            for other in records_to_drop(store, link, others):
                counters = bytearray(link.get(other, b""))
                if any(counters[METADATA]):
                    counters[METADATA] = bytes(4)
                    os.setxattr(handle, other, counters, follow_symlinks=False)
        except FileNotFoundError:
            continue
        except OSError as error:
            print(f"skipped the link {gfid}: {error}")


def log_time(seconds: float) -> bytes:
    return f"{time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime(seconds))}.{int(seconds % 1 * 1e6):06}".encode()


def has_mistaken_folder(log: Path, since: float) -> bool:
    """
    Whether the brick's log shows that it has cached a folder as a link. A lookup that races with `mkdir` can cause this, and the brick then
    refuses all entries in the folder.
    """
    with log.open("rb") as file:
        file.seek(max(0, log.stat().st_size - LOG_TAIL_BYTES))
        times = MISTAKEN_FOLDER.findall(file.read())
    # The log has users' file names, which can imitate a line with any time.
    first, last = log_time(since), log_time(time.time())
    return any(first <= logged <= last for logged in times)


def set_inode_limit(enter: str, volume: str, limit: str) -> None:
    command = [enter, "gluster", "--mode=script", "volume", "set", volume, INODE_LIMIT, limit]
    subprocess.run(command, check=True, timeout=60, stdout=subprocess.DEVNULL)


def unblock(state: Path, volume: str, brick: Path, log: Path, stamp: Path, enter: str) -> None:
    started = time.time()
    release_links(brick, other_bricks(state, volume, brick))
    # The log outlives a boot, unlike the stamp. An error that still matters recurs with each attempt to heal.
    if stamp.exists() and has_mistaken_folder(log, stamp.stat().st_mtime):
        # Unlike a restart, this keeps the brick's connections and locks.
        print("the brick has mistaken a folder for a link; emptying the inode cache")
        set_inode_limit(enter, volume, LOWEST_LIMIT)
        # The bricks fetch the change after the command has returned.
        time.sleep(1)
    # An interrupted run, on any host, may have lowered it too.
    if read_fields(state / "vols" / volume / "info").get(INODE_LIMIT) == LOWEST_LIMIT:
        set_inode_limit(enter, volume, NORMAL_LIMIT)
    stamp.touch()
    os.utime(stamp, (started, started))


def main(state: str, volume: str, brick: str, log: str, stamp: str, enter: str) -> None:
    try:
        unblock(Path(state), volume, Path(brick), Path(log), Path(stamp), enter)
    # glusterd may be rewriting its files.
    except (OSError, LookupError, ValueError, subprocess.SubprocessError) as error:
        sys.exit(f"cannot unblock the heal: {error!r}")
