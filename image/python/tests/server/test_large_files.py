"""Jupyter's memory does not depend on the size of a file, and a user learns what is too large."""

import hashlib
import json
import tracemalloc
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.share import sh
from support.versions import MIB, set_limit
from tornado.httpclient import HTTPClientError


@contextmanager
def allocating_less_than(limit):
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < limit
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("limit_mib", [1024, 2], ids=["in the history", "too large for it"])
async def test_a_copy_a_hash_a_checkpoint_and_a_restore_are_streamed(api, limit_mib):
    set_limit(limit_mib)
    sh("truncate -s 30M a; echo end >> a")
    digest = hashlib.sha256(Path("a").read_bytes()).hexdigest()
    with allocating_less_than(15 * MIB):
        assert (await api("POST", "contents", {"copy_from": "a"}))["path"] == "a-Copy1"
        await api("POST", "contents/a-Copy1/checkpoints")
        sh("echo more >> a-Copy1")
        await api("POST", "contents/a-Copy1/checkpoints/checkpoint")
        assert (await api("GET", "contents/a-Copy1", content="0", hash="1"))["hash"] == digest


async def test_a_file_opens_only_if_its_response_fits_into_the_free_memory(api, monkeypatch):
    monkeypatch.setattr("regent_jupyter.contents.reading.available_bytes", lambda: 16 * MIB)
    sh("yes 'a line of text' | head -c 2M > text; truncate -s 2M zeros; truncate -s 2G huge.ipynb")
    assert len((await api("GET", "contents/text"))["content"]) == 2 * MIB
    for path in ("zeros", "huge.ipynb"):
        with pytest.raises(HTTPClientError) as raised:
            await api("GET", f"contents/{path}")
        assert raised.value.code == 413
        assert "16 MiB are free" in json.loads(raised.value.response.body)["message"]


async def test_the_delete_dialog_learns_whether_the_whole_selection_can_be_restored(api):
    async def is_restorable(*paths):
        return (await api("POST", "regent/versions/restorable", {"paths": paths}))["isRestorable"]

    set_limit(2)
    sh("mkdir d; truncate -s 2M d/large; truncate -s 600K a b; ln -s d link")
    assert [await is_restorable(*paths) for paths in (["a", "link"], ["a", "b"], ["d"])] == [True, False, False]
    set_limit(0)
    assert not await is_restorable("link")
    for path, status in ((7, "400"), ("../a", "404")):
        with pytest.raises(HTTPClientError, match=status):
            await is_restorable(path)
