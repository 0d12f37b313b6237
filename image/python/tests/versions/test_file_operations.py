"""Renames, deletions and purges."""

import asyncio
import os

from support.share import sh
from support.versions import STORE, Manager, refused, set_limit


async def test_history_follows_a_renamed_file_or_folder_but_that_of_a_deleted_namesake_stays(manager):
    sh("mkdir d d2")
    await manager.write("d2/a", b"other", b"")
    await manager.write("d/a", b"1", b"2")
    await manager.delete("d/a")
    await manager.write("d/a", b"3", b"4")
    assert len(await manager.list_checkpoints("d/a")) == 1
    await manager.rename("d/a", "d/b")
    await manager.rename("d", "e")
    assert [await manager.contents(path) for path in ("e/a", "e/b", "d/a", "d2/a")] == [[b"1", b"2"], [b"3"], [], [b"other"]]


async def test_a_rename_that_waits_for_the_store_does_not_replace_a_file_that_is_saved_meanwhile(manager):
    await manager.write("a", b"1", b"2")
    with manager.history.store.open():
        rename = asyncio.create_task(manager.rename("a", "b"))
        await asyncio.sleep(0)
        await manager.write("b", b"3")
    with refused(409):
        await rename
    assert sh("cat a b") == b"23"
    assert await manager.contents("a") == [b"1"]


async def test_a_deleted_folder_returns_whole_or_in_parts_with_modes_links_and_history_and_replaces_nothing(manager):
    sh("mkdir -p d/empty d/fixed; echo x > d/fixed/.x; chmod 555 d/fixed; ln -s /etc d/link")
    await manager.write("d/a", b"1", b"2")
    listing = "find . -printf '%p %m %l %T@\\n' | sort"
    before = sh(f"cd d; {listing}")
    await manager.delete("d")
    assert await manager.list_versions("d/link/passwd") == []
    await manager.restore("d/a", to="d/copy")
    with refused(409):
        await manager.restore("d")
    await manager.restore("d", to="new/e")
    assert sh(f"cd new/e; {listing}") == before
    assert sh("cat d/copy") == b"2"
    assert await manager.contents("new/e/a") == [b"1"]
    await manager.delete("new")
    await manager.restore("new/e")
    assert sh(f"cd new/e; {listing}") == before
    await manager.create_checkpoint("new/e/a")
    await manager.delete("new")
    manager.maintain(days_later=31)
    assert os.listdir(f"{STORE}/trash") == []
    assert manager.history.store.objects.names() == set()


async def test_a_large_file_is_freed_at_once_also_within_a_folder_and_can_still_have_a_checkpoint(manager):
    set_limit(2)
    sh("mkdir d; echo x > d/small; head -c 2M /dev/urandom | tee large > d/large")
    assert (await manager.create_checkpoint("large"))["id"] == "checkpoint"
    for path in ("large", "d"):
        await manager.delete(path)
    assert sh("find .. -size +1M") == b""
    assert [(each.path, each.omitted) for each in manager.history.deletions("")] == [("d", 1)]


async def test_a_purge_leaves_neither_content_nor_name_even_in_a_deleted_folder_and_keeps_other_files(manager):
    await manager.write("other", b"common", b"")
    for is_deleted in (True, False):
        sh("mkdir -p d/.ipynb_checkpoints; echo secret > d/.ipynb_checkpoints/secret-checkpoint")
        await manager.write("d/secret", b"common", b"secret 1", b"secret 2")
        await (manager.delete("d") if is_deleted else manager.write("d/secret", b"clean"))
    await manager.purge_history("d/secret")
    # A serving Jupyter removes the replaced index from the staging folder after 2 s.
    assert sh("grep -rl --exclude-dir=staging secret .. || true") == b""
    assert sh("cat d/secret") == b"clean"
    assert await Manager().contents("d/secret") == []
    assert len(manager.history.store.objects.names()) == 2
    assert await manager.contents("other") == [b"common"]


async def test_purging_a_checkpoint_also_purges_the_unlisted_last_save_with_the_same_content(manager):
    await manager.write("a", b"secret")
    await manager.purge_version("a", (await manager.create_checkpoint("a"))["id"])
    sh("rm a")
    assert await manager.contents("a") == []
