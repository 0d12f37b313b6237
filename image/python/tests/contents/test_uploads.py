"""Chunked uploads, to the share and to another file system, as with `notebook-dir`."""

import errno
import hashlib
import itertools
import os
import tarfile
import tempfile
from contextlib import suppress
from pathlib import Path
from unittest.mock import patch

import pytest
from support.share import other_file_system
from support.steps import Killed, at_each_step

from regent_jupyter.contents import staging, uploads
from regent_jupyter.contents.uploads import LAST, OutOfOrderError, Upload

only_beside = pytest.mark.parametrize("target", ["notebook-dir"], indirect=True)


@pytest.fixture(params=["share", "notebook-dir"])
def target(request, notebooks, monkeypatch):
    # No fault here discards unsynced data, and waiting for the disk would take most of the time.
    monkeypatch.setattr(os, "fsync", lambda _: None)
    with tempfile.TemporaryDirectory(dir=notebooks if request.param == "share" else other_file_system(notebooks)) as folder:
        (file := Path(folder, "a")).write_bytes(b"old")
        yield file


def send(target, *chunks):
    for chunk, content in chunks:
        (upload := Upload(str(target))).add(chunk, content)
        if chunk == LAST:
            upload.finish()


def fail_over():
    uploads._states.clear()
    staging._sweep()


def staged():
    (entry,) = Path(staging.STAGING).glob("chunks-*")
    return entry.resolve()


def test_a_further_chunk_is_one_synced_write_and_the_last_one_renames_the_file(target):
    send(target, (1, b"11"))
    inode = staged().stat().st_ino
    with at_each_step(lambda *_: None) as steps:
        send(target, (2, b"22"))
    assert (steps, target.read_bytes()) == (["open", "write", "fsync"], b"old")
    send(target, (LAST, b"."))
    assert (target.read_bytes(), target.stat().st_ino, os.listdir(target.parent)) == (b"1122.", inode, ["a"])


@pytest.mark.parametrize("fault", [Killed, OSError])
@pytest.mark.parametrize("contents", [[b"11", b"22", b"33", b"44"], [b"1", b"2222", b"", b"", b"55", b"66", b"."]], ids=["equal", "mixed"])
def test_an_upload_continues_after_a_fault_at_any_step(contents, fault, target):
    def inject(number, name, args):
        if number == step and name == "write":
            os.write(args[0], args[1][: len(args[1]) // 2])
        if number == step or (number > step and fault is Killed):
            raise fault(errno.EIO, "injected")

    for step in itertools.count():
        target.write_bytes(b"old")
        waiting = list(zip([*range(1, len(contents)), LAST], contents, strict=True))
        with at_each_step(inject) as steps, suppress(fault):
            while waiting:
                send(target, waiting[0])
                del waiting[0]
        assert target.read_bytes() in (b"old", b"".join(contents))
        if fault is Killed:
            fail_over()
        # Each response may be lost, too.
        send(target, *(chunk for chunk in waiting for _ in range(2)))
        assert (target.read_bytes(), os.listdir(target.parent)) == (b"".join(contents), ["a"])
        if step >= len(steps):
            break


def test_a_failed_repetition_keeps_the_acknowledged_chunk(target):
    send(target, (1, b"11"), (2, b"22"))
    with patch("os.write", side_effect=Killed), pytest.raises(Killed):
        send(target, (2, b"22"))
    send(target, (LAST, b"."))
    assert target.read_bytes() == b"1122."


def test_the_history_knows_the_space_that_an_unfinished_upload_takes(target):
    send(target, (1, bytes(10_000)))
    assert 10_000 <= staging.staged_bytes() < 10_100


def test_a_server_notices_the_chunks_that_another_has_stored(target):
    send(target, (1, b"1"))
    outdated = dict(uploads._states)
    send(target, (2, b"222"))
    uploads._states.update(outdated)
    send(target, (3, b"3"), (LAST, b"."))
    assert target.read_bytes() == b"12223."


@pytest.mark.parametrize("chunk", [3, LAST, 0, -2, "2"])
@pytest.mark.parametrize("damage", [Path.unlink, lambda file: os.truncate(file, 3), lambda file: os.truncate(file, 0)])
def test_an_upload_that_has_lost_data_is_refused(damage, chunk, target):
    send(target, (1, b"11"), (2, b"22"))
    damage(staged())
    with pytest.raises(OutOfOrderError):
        send(target, (chunk, b"33"))
    assert target.read_bytes() == b"old"


@pytest.mark.parametrize("end", ["expiry", "discard"])
def test_an_abandoned_upload_leaves_no_data_and_its_last_chunk_is_refused(end, target):
    send(target, (1, b"first attempt"), (1, b"11"))
    if end == "expiry":
        os.utime(staged(), (0, 0))
        staging._sweep()
    else:
        Upload(str(target)).discard()
    with pytest.raises(OutOfOrderError):
        send(target, (LAST, b"."))
    assert (target.read_bytes(), os.listdir(target.parent), list(Path(staging.STAGING).glob("chunks-*"))) == (b"old", ["a"], [])


def test_the_sweep_follows_no_link_to_a_users_file(target):
    os.makedirs(staging.STAGING)
    os.symlink(target, f"{staging.STAGING}/chunks-0")
    os.utime(target, (0, 0))
    staging._sweep()
    assert target.read_bytes() == b"old"


def test_an_upload_that_0_6_0_began_continues(target):
    os.makedirs(staging.STAGING)
    file = Path(staging.STAGING, f"upload-{hashlib.sha256(bytes(target)).hexdigest()}")
    # That server was killed before it recorded the last chunk.
    file.write_bytes(b"112233")
    file.with_suffix(".json").write_text("[2, 2, 4]")
    fail_over()
    send(target, (LAST, b"33"))
    assert (target.read_bytes(), file.exists()) == (b"112233", False)


@pytest.mark.parametrize(
    "released", ["/mnt/regent/data/srv/team-results/upload.txt", "/mnt/regent/notebook-dir/upload.txt"], ids=["in-staging", "beside"]
)
def test_an_upload_that_0_7_0_began_continues(released, target):
    # The entries are named after the target's path, and link to absolute paths, so they are moved to this target.
    old_key, key = (hashlib.sha256(os.fsencode(path)).hexdigest() for path in (released, target))
    os.makedirs(staging.STAGING)
    with tarfile.open(Path(__file__).parents[4] / "test/fixtures/cluster-0.7.0/uploads.tar.gz") as archive:
        for member in (each for each in archive.getmembers() if old_key in each.name):
            entry = Path(staging.STAGING, Path(member.name).name.replace(old_key, key))
            name = Path(member.linkname).name
            if member.issym():
                entry.symlink_to(target.with_name(name))
            entry.write_bytes(archive.extractfile(f"notebooks/{name}" if member.issym() else member).read())
    fail_over()
    send(target, (3, b"six,"), (4, b"ten,"), (LAST, b"end"))
    assert (target.read_bytes(), os.listdir(target.parent)) == (b"one,two,six,ten,end", ["a"])


@only_beside
@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_replacement_is_private_until_it_gets_the_access_of_its_target_or_of_a_new_file(is_deleted, target):
    default = target.stat().st_mode
    target.chmod(0o640)
    send(target, (1, b"1"))
    assert (staged().parent, staged().stat().st_mode) == (target.parent, 0o100600)
    if is_deleted:
        target.unlink()
    send(target, (LAST, b"."))
    assert (target.stat().st_mode, os.listdir(target.parent)) == (default if is_deleted else 0o100640, ["a"])


@only_beside
def test_a_data_folder_gets_the_file_in_one_pass(target, monkeypatch):
    monkeypatch.setattr("regent_jupyter.container.data.ROOT", str(target.parent))
    send(target, (1, b"1"))
    assert os.listdir(target.parent) == ["a"]
    send(target, (LAST, b"."))
    assert target.read_bytes() == b"1."
