"""A store that is old, damaged or interrupted."""

import errno
import itertools
import os
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from unittest.mock import patch

import pytest
from support.share import sh
from support.steps import Killed, at_each_step
from support.versions import STORE, Manager, empty_share
from tornado.web import HTTPError


@contextmanager
def failing_from(step, error):
    """Makes every file operation after the first `step` ones raise `error`. Yields the list of operations so far."""

    def fail(number, *_):
        if number >= step:
            raise error

    with at_each_step(fail) as calls, suppress(Killed, HTTPError, OSError):
        yield calls


async def test_a_store_of_release_0_4_opens_with_the_first_checkpoint_that_it_left_in_incoming(manager):
    sh(f"mkdir -p {STORE}/incoming; printf first > {STORE}/incoming/{int(time.time() * 1000)}+a.ipynb")
    await manager.write_notebook("a.ipynb", "saved")
    sh("rm a.ipynb")
    await manager.restore("a.ipynb")
    assert b"saved" in sh("cat a.ipynb")
    assert await manager.revert("a.ipynb") == b"first"


async def test_a_remount_closes_the_log_of_saves_and_the_next_save_opens_another(manager, volume):
    def open_files():
        return [path for link in Path("/proc/self/fd").iterdir() if (path := link.resolve()).is_relative_to(volume)]

    handlers = []
    with patch("regent_jupyter.container.remount.after_each_remount", handlers.append), patch("regent_jupyter.versions.upkeep._run"):
        manager.history.start_upkeep()
    await manager.write("a", b"before")
    assert len(open_files()) == 1
    for handler in handlers:
        handler()
    assert open_files() == []
    await manager.write("b", b"after")
    sh("rm a b")
    assert [await manager.contents(path) for path in "ab"] == [[b"before"], [b"after"]]


async def test_an_unreadable_replaced_file_blocks_no_other_and_is_stored_once_it_has_healed(manager):
    real_open = open

    def failing(path, *args, **options):
        if str(path).endswith("-bad"):
            raise OSError(errno.EIO, "injected")
        return real_open(path, *args, **options)

    for path in ("bad", "good"):
        await manager.write(path, b"1", b"2")
    with patch("builtins.open", failing):
        manager.maintain()
        assert await manager.contents("good") == [b"1"]
    assert await manager.contents("bad") == [b"1"]


async def test_versions_are_kept_again_after_a_user_has_removed_the_trash_and_the_objects(manager):
    manager.maintain()
    sh(f"rm -r {STORE}/trash {STORE}/objects")
    await manager.write("a", b"1", b"2")
    await manager.delete("a")
    assert await manager.contents("a") == [b"1", b"2"]


async def test_work_continues_with_a_torn_index_and_with_a_removed_or_unusable_store(manager):
    await manager.write("a", b"1", b"2")
    manager.maintain()
    sh(f"""printf '\\n{{"put":[' >> {STORE}/index.jsonl""")
    await manager.write("a", b"3")
    manager.maintain()
    assert await Manager().contents("a") == [b"1", b"2"]
    sh(f"rm -r {STORE}")
    await manager.write("a", b"4")
    assert await manager.contents("a") == [b"3"]
    sh(f"rm -r {STORE}; touch {STORE}")
    await manager.write("a", b"5")
    await manager.create_checkpoint("a")
    await manager.write("a", b"6")
    await manager.rename("a", "b")
    await manager.restore_checkpoint((await manager.list_checkpoints("b"))[0]["id"], "b")
    assert sh("cat b") == b"5"
    await manager.delete("b")
    assert not os.path.exists("b")


@pytest.mark.slow
@pytest.mark.parametrize("error", [Killed(), OSError(errno.ENOTCONN, "injected")], ids=["crash", "outage"])
async def test_a_failure_at_any_step_of_a_save_rename_deletion_or_restore_loses_no_version(manager, error):
    for step in itertools.count():
        empty_share()
        manager = Manager()
        os.mkdir("d")
        await manager.write("d/a", b"1", b"2")
        with failing_from(step, error) as calls:
            await manager.write("d/a", b"3")
            await manager.rename("d", "e")
            await manager.delete("e")
            await manager.restore("e")
            manager.maintain()
        manager = Manager() if isinstance(error, Killed) else manager
        manager.maintain()
        if not (os.path.exists("d") or os.path.exists("e")):
            await manager.restore("e")
        path = "d/a" if os.path.exists("d") else "e/a"
        assert {*await manager.contents(path), sh(f"cat {path}")} - {b"3"} == {b"1", b"2"}, step
        assert manager.history.deletions("") == []
        assert len(await manager.list_checkpoints(path)) == len(await manager.contents(path))
        if len(calls) <= step:
            assert step > 20
            break
