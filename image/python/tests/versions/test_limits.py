"""The limits of size and age. test/jupyter/features/versions/test_full_share.py has the cases that fill the share."""

import os
from pathlib import Path
from unittest.mock import patch

import pytest
from support.share import sh
from support.versions import MIB, set_limit, stored_mib

from regent_jupyter.container import settings
from regent_jupyter.versions import retention
from regent_jupyter.versions.version import Version


@pytest.mark.slow
async def test_a_busy_file_stays_within_the_limit_and_displaces_no_checkpoint_deletion_or_last_version(manager):
    set_limit(2)
    await manager.write("a", b"1", b"2")
    await manager.create_checkpoint("a")
    await manager.delete("a")
    contents = [os.urandom(MIB // 4) for _ in range(20)]
    await manager.write("busy", *contents)
    manager.maintain()
    assert stored_mib() <= 2
    assert await manager.contents("a") == [b"1", b"2", b"2"]
    assert await manager.contents("busy") == contents[-7:-1]


@pytest.mark.slow
async def test_copies_of_existing_files_displace_neither_versions_nor_the_only_copy_of_a_removed_file(manager):
    set_limit(4)
    contents = [os.urandom(MIB // 4) for _ in range(12)]
    await manager.write("a", *contents, b"")
    await manager.write("removed", b"only copy")
    sh("rm removed")
    for name in range(80):
        await manager.write(f"upload{name}", os.urandom(MIB // 16))
    manager.maintain()
    assert await manager.contents("a") == contents
    assert await manager.contents("removed") == [b"only copy"]


async def test_many_checkpoints_of_one_file_do_not_displace_the_only_one_of_another(manager):
    set_limit(1)
    for path in "abbbbbb":
        Path(path).write_bytes(os.urandom(MIB // 5))
        await manager.create_checkpoint(path)
    manager.maintain()
    assert await manager.contents("a") == [sh("cat a")]


async def test_the_default_size_applies_only_once_a_daemon_has_installed_the_setting(manager):
    sh("mkdir d; touch d/a; head -c 2M /dev/urandom > d/b")
    await manager.delete("d")
    (settings.FOLDER / "versions-size").unlink()
    with patch.object(settings, "DEFAULT_VERSIONS_MIB", 1):
        await manager.purge_history("d/a")
        manager.maintain()
        assert len(await manager.contents("d/b")) == 1
        set_limit("")
        manager.maintain()
        assert await manager.contents("d/b") == []


def test_saves_are_thinned_to_hours_after_a_day_and_to_days_after_a_week_and_expire_after_30_days():
    day, now = retention.DAY_MS, 100 * retention.DAY_MS
    versions = [Version(at, at, "a", "save", at, 1, blob=str(at), stored=1) for at in range(60 * day, now, day // 144)]
    kept = retention.select(versions, now, MIB)
    assert [sum(1 for at in kept if at // day == 99 - age) for age in range(32)] == [144, *[24] * 6, *[1] * 23, 0, 0]
