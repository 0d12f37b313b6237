"""Saves and uploads through Jupyter's HTTP API, checked on the disk."""

import json
import os
import time
from pathlib import Path

import pytest
from tornado.httpclient import HTTPClientError

from regent_jupyter.contents import staging


async def test_a_saved_notebook_replaces_the_file_and_a_reader_keeps_the_old_content(api, notebooks):
    def model(title):
        return {"type": "notebook", "content": {"cells": [], "metadata": {"title": title}, "nbformat": 4, "nbformat_minor": 5}}

    await api("PUT", "contents/a.ipynb", model("earlier"))
    with open(notebooks / "a.ipynb") as reader:
        await api("PUT", "contents/a.ipynb", model("later"))
        assert json.load(reader) == model("earlier")["content"]
    assert json.loads((notebooks / "a.ipynb").read_bytes()) == model("later")["content"]
    assert os.listdir(notebooks) == ["a.ipynb"]


async def test_an_upload_ignores_a_repeated_chunk_and_refuses_a_gap(save, notebooks):
    with pytest.raises(HTTPClientError, match="409"):
        await save("chunks", "b", 2)
    for chunk in (1, 1, 2, 2):
        await save("chunks", f"{chunk} ", chunk)
    with pytest.raises(HTTPClientError, match="409") as raised:
        await save("chunks", "d", 4)
    assert b"chunk 4 does not follow chunk 2" in raised.value.response.body
    assert not (notebooks / "chunks").exists()
    for text in ("end", "end", " appended"):
        await save("chunks", text, -1)
    assert (notebooks / "chunks").read_bytes() == b"1 2 end appended"


async def test_the_last_chunk_of_an_expired_upload_is_refused(save, notebooks):
    await save("expired", "old")
    await save("expired", "begun", 1)
    for file in Path(staging.STAGING).iterdir():
        os.utime(file, (0, time.time() - 2 * 86400))
    staging._sweep()
    with pytest.raises(HTTPClientError, match="409"):
        await save("expired", "end", -1)
    assert (notebooks / "expired").read_bytes() == b"old"
