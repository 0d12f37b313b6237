"""Replays what record.ts has recorded. Each test runs once for each file in `recordings`."""

import errno
import json
import os
import socket
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

import pytest
from gluster_guards import rpc


@pytest.fixture(params=sorted(Path(__file__).with_name("recordings").iterdir()), ids=lambda file: file.stem)
def recording(request):
    return json.loads(request.param.read_text())


@pytest.fixture
def write_files(recording, tmp_path):
    def write(texts):
        for name, text in texts.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text.replace(recording["root"], str(tmp_path)))
        return tmp_path

    return write


@pytest.fixture
def state(recording, write_files):
    """glusterd's folder."""
    return write_files(recording["glusterd"])


@pytest.fixture
def attributes(monkeypatch):
    """Keeps extended attributes in memory, because only root may use the namespace `trusted`. Returns those of a path."""
    by_inode = defaultdict(dict)

    def of(path, follow_symlinks=False):
        return by_inode[os.stat(path, follow_symlinks=follow_symlinks).st_ino]

    def getxattr(path, name, follow_symlinks=True):
        if name not in of(path, follow_symlinks):
            raise OSError(errno.ENODATA, "No data available")
        return of(path, follow_symlinks)[name]

    def setxattr(path, name, value, flags=0, follow_symlinks=True):
        if flags == os.XATTR_CREATE and name in of(path, follow_symlinks):
            raise FileExistsError
        of(path, follow_symlinks)[name] = bytes(value)
        # This causes the same inotify event.
        os.utime(path, follow_symlinks=follow_symlinks)

    monkeypatch.setattr(os, "listxattr", lambda path, follow_symlinks=True: list(of(path, follow_symlinks)))
    monkeypatch.setattr(os, "getxattr", getxattr)
    monkeypatch.setattr(os, "setxattr", setxattr)
    return of


@pytest.fixture
def bricks(recording, attributes, tmp_path):
    """Bricks 1 and 2, after brick 0 has missed the new `unpacked/link`, a new owner of `owned/link`, and a write to `file`."""
    folders = {number: tmp_path / f"brick{number}" for number in (1, 2)}
    for number, folder in folders.items():
        for inode in recording["bricks"][str(number)]:
            first, *others = paths = [folder / name for name in inode["names"]]
            for path in paths:
                path.parent.mkdir(parents=True, exist_ok=True)
            if "link" in inode:
                first.symlink_to(inode["link"])
            elif "size" in inode:
                first.write_bytes(bytes(inode["size"]))
            else:
                first.mkdir(exist_ok=True)
            for path in others:
                os.link(first, path, follow_symlinks=False)
            attributes(first).update({name: bytes.fromhex(value) for name, value in inode["attributes"].items()})
    return folders


@pytest.fixture
def calls(recording):
    """The request and the reply of each call."""
    return {name: [bytes.fromhex(message) for message in pair] for name, pair in recording["calls"].items()}


@pytest.fixture
def replying(calls):
    """Returns both ends of a connection on which the replies to these calls are waiting."""

    def connect(*names):
        near, far = map(cleanup.enter_context, socket.socketpair())
        for name in names:
            rpc.send(far, calls[name][1])
        near.settimeout(0.01)
        far.settimeout(0.01)
        return near, far

    with ExitStack() as cleanup:
        yield connect
