"""Jupyter's checkpoint API on top of the history."""

import os
from datetime import UTC, datetime
from pathlib import Path

import pytest
from support.share import sh
from support.versions import MIB, STORE, Manager, refused, set_limit

from regent_jupyter.contents.manager import AtomicContentsManager


async def test_every_checkpoint_is_listed_and_outlasts_the_saves_beside_that_of_an_earlier_release(manager):
    sh("mkdir .ipynb_checkpoints; printf old > .ipynb_checkpoints/a-checkpoint.txt")
    await manager.write("a.txt", b"1", b"2")
    ids = [(await manager.create_checkpoint("a.txt"))["id"] for _ in range(3)]
    await manager.delete_checkpoint(ids.pop(), "a.txt")
    await manager.rename("a.txt", "b.txt")
    assert len(await manager.list_checkpoints("b.txt")) == 5
    manager.maintain(days_later=400)
    assert [each["id"] for each in await manager.list_checkpoints("b.txt")] == ["checkpoint", "0", *ids]
    for name, content in (("0", b"old"), (ids[0], b"2")):
        assert await manager.revert("b.txt", name) == content


async def test_the_id_checkpoint_means_the_last_one_created_whatever_its_location_and_time(manager):
    set_limit(2)
    sh("mkdir .ipynb_checkpoints; printf old | tee a > .ipynb_checkpoints/a-checkpoint; touch -d tomorrow .ipynb_checkpoints/*")
    assert [each["id"] for each in await manager.list_checkpoints("a")] == ["checkpoint"]
    assert await manager.revert("a") == b"old"
    for content in (b"new", bytes(2 * MIB), b"newer"):
        await manager.write("a", content)
        sh("touch -d 2001-01-01 a")
        await manager.create_checkpoint("a")
        await manager.write("a", b"edited")
        assert await Manager().revert("a") == content


async def test_a_save_gives_a_notebook_a_checkpoint_only_if_it_has_none_and_succeeds_without_one(manager):
    set_limit(1)
    sh("mkdir .ipynb_checkpoints; echo first | tee explicit.ipynb > .ipynb_checkpoints/old-checkpoint.ipynb")
    await manager.create_checkpoint("explicit.ipynb")
    await manager.write_notebook("new.ipynb", "first")
    await manager.write_notebook("large.ipynb", "first" + " " * MIB)
    for path in ("new.ipynb", "large.ipynb", "old.ipynb", "explicit.ipynb"):
        manager = Manager()
        await manager.write_notebook(path, "second", "third")
        assert b"first" in await manager.revert(path), path
    sh(f"rm -r {STORE}; touch {STORE}")
    await manager.write_notebook("other.ipynb", "saved")
    assert b"saved" in sh("cat other.ipynb")


async def test_extensions_that_ask_the_checkpoint_manager_get_the_newest_content_wherever_it_is_stored(manager):
    for limit in (0, 2):
        set_limit(limit)
        await manager.write_notebook(path := f"{limit}.ipynb", "checkpoint", "later")
        first = (await manager.checkpoints.list_checkpoints(path))[0]
        for checkpoint in (first, first["id"]):
            assert (await manager.checkpoints.get_notebook_checkpoint(checkpoint, path))["content"].metadata.title == "checkpoint"
    await manager.write("a", b"\xff")
    created = await manager.checkpoints.create_checkpoint(manager, "a")
    assert await manager.checkpoints.get_file_checkpoint(created["id"], "a") == {"type": "file", "format": "base64", "content": "/w=="}
    with refused(400):
        await manager.checkpoints.get_notebook_checkpoint("checkpoint", "a")


@pytest.mark.parametrize("path", ["a", ".a", ".d/a"])
@pytest.mark.parametrize("has_history", [False, True])
async def test_scripts_for_a_single_checkpoint_get_the_same_results_with_history(manager, notebooks, has_history, path):
    async def write(*contents):
        for content in contents:
            if path.startswith("."):
                Path(path).write_bytes(content)
            else:
                await Manager.write(manager, path, content)

    if not has_history:
        manager = AtomicContentsManager(root_dir=str(notebooks))
    sh("mkdir .d; touch a .a .d/a")
    assert await manager.list_checkpoints(path) == []
    for content in (b"first", b"last"):
        await write(b"draft", content)
        created = await manager.create_checkpoint(path)
        assert created["last_modified"] == datetime.fromtimestamp(os.stat(path).st_mtime, UTC)
    for position in (0, -1):
        await write(b"edit", b"another edit")
        listed = await manager.list_checkpoints(path)
        assert listed[0]["id"] == "checkpoint"
        assert listed[-1] == created
        assert await Manager.revert(manager, path, listed[position]["id"]) == b"last"
    for each in await manager.list_checkpoints(path):
        await manager.delete_checkpoint(each["id"], path)
    assert await manager.list_checkpoints(path) == []
    with refused(404):
        await manager.delete_checkpoint(created["id"], path)


async def test_a_size_of_0_frees_the_history_and_gives_a_single_checkpoint(manager):
    await manager.write("a", b"1", b"2")
    set_limit(0)
    sh("mkdir fixed; cp a fixed; chmod 555 fixed")
    for path in ("a", "fixed/a"):
        await manager.create_checkpoint(path)
        await manager.write(path, b"3")
        await manager.restore_checkpoint("checkpoint", path)
        await manager.delete_checkpoint("checkpoint", path)
        assert sh(f"cat {path}") == b"2"
        assert await manager.list_checkpoints(path) == []
    await manager.delete("a")
    manager.maintain()
    assert await manager.contents("a") == []
    assert manager.history.store.objects.names() == set()
