"""The history on a share of 40 MiB, and beside a second file system. versions-store.test.ts runs this in a mount namespace."""

import errno
import json
import os
import subprocess
from contextlib import contextmanager
from unittest.mock import patch

import pytest
from support.share import sh
from support.versions import MIB, STORE, Manager, check_restore_leaves_copy, refused, set_limit, stored_mib


@contextmanager
def small_disk(folder):
    folder.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=40m", "scratch", folder], check=True)
    yield folder
    subprocess.run(["umount", "--lazy", folder], check=True)


@pytest.fixture
def volume(tmp_path):
    with small_disk(tmp_path / "volume") as folder:
        yield folder


@pytest.fixture
def other_disk(tmp_path):
    with small_disk(tmp_path / "other") as folder:
        yield folder


async def fill_share(manager):
    """Leaves 3 MiB free, beside 8 versions of 1 MiB."""
    await manager.write("a", *(os.urandom(MIB) for _ in range(8)), b"")
    manager.maintain()
    sh("cat /dev/zero > filler; truncate -s -3M filler")


async def test_a_link_to_another_file_system_has_versions(manager, other_disk):
    sh(f"touch {other_disk}/far; ln -s {other_disk}/far link")
    await manager.write("link", b"1", b"2", b"3")
    assert (await Manager().contents("link"))[-2:] == [b"1", b"2"]
    manager.maintain()
    assert os.listdir(f"{STORE}/incoming") == []


async def test_a_restore_through_a_link_to_another_file_system_leaves_a_copy(manager, other_disk):
    script = f"rm d/a; head -c 2M /dev/zero > {other_disk}/far; ln -s {other_disk}/far d/a"
    await check_restore_leaves_copy(manager, "d/a", script, "d/a-before-restore")


async def test_a_restore_on_a_nearly_full_share_leaves_a_copy(manager):
    await check_restore_leaves_copy(manager, "d/a", "echo more >> d/a; head -c 39M /dev/zero > filler", "d/a-before-restore")


async def test_a_restore_is_not_undone_by_the_size_limit_and_changes_nothing_if_it_can_keep_no_copy(manager):
    set_limit(2)
    await manager.write("a", old := os.urandom(MIB), new := os.urandom(MIB))
    await manager.restore("a")
    manager.maintain()
    assert sh("cat a") == old
    assert (await manager.contents("a"))[-1] == new
    sh("mkdir d; touch d/b; chmod 555 d")
    await manager.write("d/b", b"1")
    sh("head -c 25M /dev/zero >> d/b")
    with refused(500):
        await manager.restore("d/b")
    assert os.stat("d/b").st_size == 25 * MIB + 1
    assert sorted(os.listdir()) == ["a", "d"]


async def test_the_limits_hold_for_what_a_process_writes_to_the_trash_and_the_deleted_content_goes_last(manager):
    set_limit(2)
    sh("mkdir d; head -c 500K /dev/zero > d/work")
    with open("log", "wb") as log:
        os.chdir("d")
        for path in ("d", "log"):
            await manager.delete(path)
        manager.maintain()
        log.write(bytes(3 * MIB))
    sh("head -c 5M /dev/zero | split -b 100K; touch -d '1 minute' x*")
    manager.maintain()
    assert stored_mib() <= 2
    sh("cat /dev/zero > filler || true")
    await manager.write("a", bytes(5 * MIB))
    assert await manager.contents("d/work") == [bytes(500 << 10)]


async def test_an_upload_that_cannot_fit_costs_no_history_and_leaves_no_data_but_one_that_can_gets_room(manager):
    await fill_share(manager)
    for more in ({}, {"size": 20 * MIB}):
        with refused(500):
            await manager.upload("b", 20, **more)
        with refused(409):
            await manager.write("b", b"late", chunk=-1)
        assert len(await manager.contents("a")) == 8
        assert sh("find ../.jupyter/staging -size +1") == b""
    await manager.upload("b", 6, size=6 * MIB)
    sh("cat /dev/zero >> filler || true")
    await manager.upload("c", 2)
    assert sh("cat b c") == bytes(8 * MIB)


async def test_a_save_that_cannot_fit_costs_no_history_and_one_that_fails_with_space_left_not_all_of_it(manager):
    await fill_share(manager)
    with refused(500):
        await manager.save({"type": "file", "format": "text", "content": "笔" * 4 * MIB}, "b")
    with refused(500):
        await manager.write_notebook("b.ipynb", json.loads("[" * 100 + "0," * 120_000 + "0" + "]" * 100))
    assert len(await manager.contents("a")) == 8
    with (
        patch("regent_jupyter.contents.atomic.rename_new", side_effect=OSError(errno.EDQUOT, "")),
        patch("regent_jupyter.versions.manager.ROOM_TIMEOUT_S", 0),
        refused(500),
    ):
        await manager.write("b", b"1")
    assert len(await manager.contents("a")) == 7


async def test_the_newest_checkpoint_of_a_file_does_not_give_way_to_the_reserve_of_free_space(manager):
    await manager.write("a", b"1", b"2")
    sh("head -c 39M /dev/zero > filler")
    await manager.create_checkpoint("a")
    await manager.write("a", b"3")
    manager.maintain()
    assert await manager.contents("a") == [b"2"]
    assert await manager.revert("a") == b"2"


async def test_a_save_to_another_file_system_that_is_full_costs_no_history(manager, other_disk):
    await manager.write("a", b"1", b"2")
    sh(f"ln -s {other_disk} scratch; cat /dev/zero > {other_disk}/filler || true")
    with refused(500):
        await manager.write("scratch/b", bytes(MIB))
    assert await manager.contents("a") == [b"1"]


async def test_history_gives_way_to_a_save_that_can_then_fit_and_files_can_be_listed_renamed_and_deleted(manager):
    await manager.write("a", *(os.urandom(MIB) for _ in range(11)))
    manager.maintain()
    await manager.write("b", os.urandom(MIB), b"")
    sh("cat /dev/zero > filler || true")
    with refused(500):
        await manager.write("huge", bytes(15 * MIB))
    await manager.rename("a", "c")
    assert len(await manager.contents("c")) == 10
    await manager.write("c", content := os.urandom(3 * MIB))
    assert sh("cat c") == content
    assert 3 < len(await manager.contents("c")) < 10
    sh("cat /dev/zero >> filler || true")
    await manager.delete("filler")
    manager.maintain()
    assert stored_mib() < 10 and len(await Manager().contents("c")) > 3
