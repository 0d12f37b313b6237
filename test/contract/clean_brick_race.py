"""
clean_brick_race.py FOLDER CASE KIND: cleans a plain folder once for each line that the cleanup runs, and changes the entry at that line.

A case returns whether the cleanup reached its line. The program prints the number of such lines.
"""

import contextlib
import io
import itertools
import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "src/storage"))
from gluster_guards import clean_brick  # noqa: E402

CREATE = {"file": Path.touch, "folder": Path.mkdir, "link": lambda path: path.symlink_to("target")}


def create_brick(kind):
    """Has the incomplete entry `x`, and the user's entries `first` and `second`."""
    brick = Path(sys.argv[1], str(len(os.listdir(sys.argv[1]))))
    (brick / ".glusterfs").mkdir(parents=True)
    (brick / ".glusterfs/pid").touch()
    os.utime(brick / ".glusterfs/pid", (1, 1))
    for name in ("x", "first", "second"):
        CREATE[kind](brick / name)
        os.utime(brick / name, (0, 0), follow_symlinks=False)
    for name in ("first", "second"):
        os.setxattr(brick / name, "trusted.gfid", name.ljust(16).encode(), follow_symlinks=False)
    return brick


def clean(brick, changes):
    """Runs `changes[n]` before the nth line. Returns whether all have run."""
    lines, pending = itertools.count(), dict(changes)

    def trace(frame, event, _):
        if frame.f_code.co_filename != clean_brick.__file__:
            return None
        if event == "line":
            pending.pop(next(lines), lambda: None)()
        return trace

    sys.settrace(trace)
    try:
        with contextlib.redirect_stdout(io.StringIO()):
            clean_brick.main(str(brick), str(brick / ".glusterfs/pid"))
    finally:
        sys.settrace(None)
    return not pending


def id_of(path):
    return os.getxattr(path, "trusted.gfid", follow_symlinks=False).strip()


def rename(brick, name):
    return lambda: (brick / name).rename(brick / "x")


def renamed(kind, line):
    brick = create_brick(kind)
    if not clean(brick, {line: rename(brick, "first")}):
        assert sorted(os.listdir(brick)) == [".glusterfs", "first", "second"]
        assert not any(brick.glob(".glusterfs/*/*"))
        return False
    assert id_of(brick / "x") == b"first"
    return True


def renamed_twice(kind, line):
    for later in range(line + 1, line + 8):
        brick = create_brick(kind)
        if clean(brick, {line: rename(brick, "first"), later: rename(brick, "second")}):
            assert id_of(brick / "x") == b"second"
        elif later == line + 1:
            return False
    return True


def being_created(kind, line):
    """The running brick has replaced the entry, and is about to store the id of the new one."""
    brick = create_brick(kind)

    def replace():
        CREATE[kind](brick / ".glusterfs/new")
        (brick / ".glusterfs/new").rename(brick / "x")

    if not clean(brick, {line: replace}):
        return False
    os.setxattr(brick / "x", "trusted.gfid", bytes(16), os.XATTR_CREATE, follow_symlinks=False)
    return True


def renamed_and_stopped(kind, line):
    for later in range(line + 1, line + 8):
        brick = create_brick(kind)
        if (pid := os.fork()) == 0:
            clean(brick, {line: rename(brick, "first"), later: lambda: signal.raise_signal(signal.SIGTERM)})
            os._exit(0)
        os.waitpid(pid, 0)
        if os.path.lexists(brick / "first"):
            return False
        assert id_of(brick / "x") == b"first"
    return True


case, kind = sys.argv[2:]
print(sum(1 for _ in itertools.takewhile(lambda line: globals()[case](kind, line), itertools.count())))
