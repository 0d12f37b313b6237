"""The guards that read and change a brick's files."""

import os
from datetime import datetime
from uuid import UUID

import pytest
from gluster_guards import clean_brick, guard_heal, rpc, unblock_heal
from gluster_guards.inotify import Inotify
from gluster_guards.layout import other_bricks

MARKS = [f"trusted.afr.share-client-{number}" for number in range(3)]


def test_the_other_bricks_start_after_this_one(state, bricks):
    assert other_bricks(state, "share", bricks[1]) == [MARKS[2], MARKS[0]]
    assert other_bricks(state, "share", bricks[2]) == [MARKS[0], MARKS[1]]


def test_only_one_source_drops_its_record_and_only_that_of_the_new_link(state, bricks, attributes):
    paths = [brick / name for brick in bricks.values() for name in (".", "file", "unpacked", "unpacked/link", "owned/link")]
    expected = {path: dict(attributes(path)) for path in paths}
    assert any(expected[bricks[1] / "unpacked/link"][MARKS[0]])
    expected[bricks[1] / "unpacked/link"][MARKS[0]] = bytes(12)
    for brick in bricks.values():
        unblock_heal.release_links(brick, other_bricks(state, "share", brick))
    assert {path: attributes(path) for path in paths} == expected


@pytest.mark.parametrize(("since_s", "now_s", "is_found"), [(-1, 1, True), (1, 2, False), (-2, -1, False)])
def test_a_mistaken_folder_counts_only_between_the_last_run_and_now(since_s, now_s, is_found, recording, write_files, monkeypatch):
    logged = datetime.strptime(recording["log"].partition("]")[0], "[%Y-%m-%d %H:%M:%S.%f %z").timestamp()
    monkeypatch.setattr("time.time", lambda: logged + now_s)
    assert unblock_heal.has_mistaken_folder(write_files({"log": recording["log"]}) / "log", logged + since_s) == is_found


@pytest.mark.parametrize(("without_id", "removed"), [([], set()), (["counted"], {"counted"}), (["counted", "file"], set())])
def test_an_empty_entry_without_an_id_is_removed_unless_a_full_one_lacks_its_id_too(without_id, removed, bricks, attributes, tmp_path):
    names = set(os.listdir(bricks[1]))
    for name in names:
        os.utime(bricks[1] / name, (0, 0))
    for name in without_id:
        attributes(bricks[1] / name).clear()
    (tmp_path / "pid").touch()
    clean_brick.main(str(bricks[1]), str(tmp_path / "pid"))
    assert set(os.listdir(bricks[1])) == names - removed


@pytest.fixture
def mark(bricks, attributes, monkeypatch):
    """Guards brick 1. The function sets the writes that other bricks have missed, and returns whether the guard increments both marks."""
    monkeypatch.setattr(guard_heal, "MAX_LAG_S", 600)
    file, names, inotify, increments = bricks[1] / "file", frozenset(MARKS[::2]), Inotify(), []
    guard = guard_heal.Guard(bricks[1], names, inotify, lambda *arguments: increments.append(arguments))

    def set_marks(missed):
        for brick, count in missed.items():
            os.setxattr(file, MARKS[brick], rpc.pack(count, 0, 0))
        guard.handle_events()
        assert increments in ([], [(UUID(bytes=attributes(file)["trusted.gfid"]), names)])
        return bool(increments and increments.pop())

    yield set_marks
    os.close(inotify.fileno())


def test_an_ordinary_heal_is_left_alone(mark):
    assert [mark({}), mark({0: 5}), mark({0: 0}), mark({2: 1})] == [False] * 4


def test_a_write_that_misses_the_source_repeats_the_heal_once(mark):
    assert [mark({2: 1}), mark({2: 2})] == [True, False]


@pytest.mark.parametrize(("max_lag_s", "is_restored"), [(600, True), (0, False)])
def test_a_mark_that_the_heal_has_just_cleared_is_restored_unless_the_guard_lags(max_lag_s, is_restored, mark, monkeypatch):
    monkeypatch.setattr(guard_heal, "MAX_LAG_S", max_lag_s)
    assert mark({0: 0, 2: 1}) == is_restored
