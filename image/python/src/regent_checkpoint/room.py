"""Keeps checkpoints from taking the room that users' files need. Kernels leave a reserve free, and the server restores it."""

import os
import re
import shutil
from contextlib import suppress
from pathlib import Path

# The reserve is a tenth of the share, up to this size.
RESERVE_BYTES = 1 << 30
DROPPED = "dropped"
REASON = "the saved copy was dropped, because the share was nearly full"
CHUNK_NAME = re.compile(r"[0-9a-f]{64}")


def usable_bytes(folder: Path, reserve_share: float = 1) -> int:
    """Negative if the free space is below that share of the reserve."""
    total, _, free = shutil.disk_usage(folder)
    return free - int(reserve_share * min(total // 10, RESERVE_BYTES))


def make_room(folder: Path, size: int = 0) -> bool:
    """Drops the chunks of the largest checkpoints until `size` fits beside half of the reserve. Returns whether it dropped any."""
    has_dropped = False
    with suppress(OSError):
        if (missing := size - usable_bytes(folder, 0.5)) <= 0:
            return False
        checkpoints = {data: _chunk_sizes(data) for data in folder.glob("*.data")}
        if size > usable_bytes(folder, 0) + sum(sum(chunks.values()) for chunks in checkpoints.values()):
            return False
        for data, chunks in sorted(checkpoints.items(), key=lambda item: -sum(item[1].values())):
            if missing <= 0 or not chunks:
                break
            for chunk in chunks:
                chunk.unlink(missing_ok=True)
            missing, has_dropped = missing - sum(chunks.values()), True
            with suppress(OSError):
                (data / DROPPED).touch()
    return has_dropped


def _chunk_sizes(data: Path) -> dict[Path, int]:
    sizes = {}
    with suppress(OSError):
        for name in filter(CHUNK_NAME.fullmatch, os.listdir(data)):
            with suppress(OSError):
                sizes[data / name] = (data / name).stat().st_size
    return sizes
