"""The kernel supervisor and Jupyter must not take a dead mount of the share for missing files."""

import errno
import io
import os
from unittest.mock import patch

import pytest

from regent_jupyter.container import share
from regent_jupyter.kernels.server import open_list

DEAD = OSError(errno.ENOTCONN, "dead mount")


@pytest.fixture(autouse=True)
def immediate_retries(monkeypatch):
    monkeypatch.setattr(open_list, "RETRY_S", 0)
    monkeypatch.setattr(share, "RETRY_S", 0)


async def test_the_list_of_open_kernels_is_read_once_the_share_is_back():
    with patch.object(open_list, "open", create=True, side_effect=[DEAD, DEAD, io.StringIO('{"terminals": ["1"]}')]):
        assert [record["id"] for record in await open_list.read("/")] == ["terminal/1"]


def test_a_kernel_start_waits_for_the_mount():
    with patch("os.open", side_effect=[DEAD, DEAD, os.open("/", os.O_RDONLY)]) as opening:
        share.wait_for_mount(60)
    assert opening.call_count == 3


def test_a_kernel_start_fails_if_the_mount_stays_dead():
    with patch("os.open", side_effect=DEAD), pytest.raises(OSError, match="dead mount"):
        share.wait_for_mount(0)
