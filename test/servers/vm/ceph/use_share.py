"""use_share.py MOUNT MOUNT: uses what the kernel's FUSE must support, through two clients of one share, and prints the results."""

import mmap
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

one, other = map(Path, sys.argv[1:])

(one / "mapped").write_bytes(b"......")
with (one / "mapped").open("r+b") as file, mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED) as memory:
    memory[:] = b"mapped"
    memory.flush()
    print("mmap:", (other / "mapped").read_text())

with (one / "log").open("ab", buffering=0) as first, (other / "log").open("ab", buffering=0) as second:
    for _ in range(3):
        first.write(b"a")
        second.write(b"b")
print("append:", (one / "log").read_text())

# The connections share the log's index through an mmap, so both use one mount.
with closing(sqlite3.connect(one / "rows.db", isolation_level=None)) as writer:
    (mode,) = writer.execute("PRAGMA journal_mode=WAL").fetchone()
    writer.execute("CREATE TABLE numbers (n)")
    with closing(sqlite3.connect(one / "rows.db", isolation_level=None)) as reader:
        reader.execute("INSERT INTO numbers VALUES (1)")
        writer.execute("INSERT INTO numbers VALUES (2)")
        (count,) = reader.execute("SELECT count(*) FROM numbers").fetchone()
with closing(sqlite3.connect(other / "rows.db")) as database:
    print("SQLite:", mode, count, *database.execute("PRAGMA integrity_check").fetchone())
