"""What a save keeps, and that it never waits for the store."""

import asyncio
import json
import os
import time
from pathlib import Path
from unittest.mock import patch

import pytest
from support.share import sh
from support.versions import STORE, Manager

from regent_jupyter.versions.interim import without_versions


async def test_saves_uploads_and_restores_keep_the_previous_content_once_as_blobs_that_git_reads(manager):
    await manager.write("a", b"1", b"2", b"2", b"1")
    await manager.write("a", b"up", chunk=1)
    await manager.write("a", b"load", chunk=-1)
    await manager.restore("a", 1)
    assert sh("cat a") == b"2"
    assert await manager.contents("a") == [b"1", b"2", b"1", b"upload"]
    assert len(manager.history.store.objects.names()) == 3
    assert sh(f"git --git-dir {STORE} cat-file blob {(await manager.list_versions('a'))[-1].blob}") == b"upload"


@pytest.mark.parametrize(
    "path",
    ["n" * 255, "笔记" * 40, "a%2Fb %\n-", "\udcff", "fixed/a"],
    ids=["longest", "long in bytes", "special characters", "not UTF-8", "read-only folder"],
)
async def test_a_file_of_any_name_or_in_a_read_only_folder_has_versions(manager, path):
    sh("mkdir fixed; touch fixed/a; chmod 555 fixed")
    await manager.write(path, b"1", b"2", b"3")
    assert (await Manager().contents(path))[-2:] == [b"1", b"2"]
    manager.maintain()
    assert os.listdir(f"{STORE}/incoming") == []


async def test_a_save_during_a_run_is_no_version_or_checkpoint_but_what_it_replaces_is_kept(manager):
    sh("echo outside > a.ipynb")
    with without_versions():
        await manager.write_notebook("a.ipynb", "run 1", "run 2")
    assert [version.kind for version in await manager.list_versions("a.ipynb")] == ["save"]
    await manager.write_notebook("a.ipynb", "first", "second")
    with without_versions():
        await manager.write_notebook("a.ipynb", "run 3", "run 4")
    outside, *saved = await manager.contents("a.ipynb")
    assert outside == b"outside\n"
    assert [json.loads(each)["metadata"]["title"] for each in saved] == ["first", "second"]


@pytest.mark.usefixtures("manager")
async def test_a_subclass_with_its_own_writer_gets_a_copy_and_a_torn_copy_hides_no_other():
    class Subclass(Manager):
        async def _save_notebook(self, os_path, nb, capture_validation_error=None):
            Path(os_path).write_text(nb.metadata.title)

    await (subclass := Subclass()).write_notebook("a.ipynb", "first", "last")
    await subclass.write("b", b"torn")
    sh(f"rm a.ipynb b; truncate -s -1 {STORE}/copies/*")
    assert await Manager().contents("a.ipynb") == [b"first", b"last"]
    assert await Manager().contents("b") == []


async def test_the_store_records_nothing_during_a_save_until_a_request_needs_it(manager):
    store = manager.history.store
    await manager.write("a", b"1", b"2")
    with patch("regent_jupyter.versions.pace.MAX_PAUSE_S", 600), store.saves.running():
        recording = asyncio.create_task(asyncio.to_thread(lambda: (store.saves.give_way(), store.expire())))
        while not store.saves._changed._waiters:
            assert not recording.done()
            await asyncio.sleep(0)
        assert not os.path.exists(f"{STORE}/objects")
        assert await manager.contents("a") == [b"1"]
        await asyncio.wait_for(recording, 60)


async def test_no_save_waits_for_the_store_and_the_first_checkpoint_survives_a_crash_and_a_write_in_place(manager):
    manager.maintain()
    for each, path in ((manager, "loaded.ipynb"), (Manager(), "failover.ipynb")):
        with each.history.store._lock:
            await asyncio.wait_for(each.write_notebook(path, "first"), 60)
            sh(f"echo overwritten > {path}")
            await asyncio.wait_for(each.write_notebook(path, "second", "third"), 60)
        assert [version.kind for version in await Manager().list_versions(path)] == ["checkpoint", "save", "save"]
        assert b"first" in await Manager().revert(path)


async def test_versions_keep_their_order_when_clocks_go_back_and_expire_by_their_own_time(manager):
    contents = [b"%d" % k for k in range(6)]
    for k, content in enumerate(contents):
        with patch("time.time", return_value=time.time() + (5 - k) * 86400):
            await (manager := Manager()).write("a", content)
            if k == 2:
                await manager.create_checkpoint("a")
                manager.maintain()
    await manager.create_checkpoint("a")
    assert await manager.contents("a") == contents
    assert await manager.revert("a") == b"5"
    await manager.write("b", b"1", b"2")
    await manager.delete("b")
    manager.maintain(days_later=31)
    assert await manager.contents("b") == []
