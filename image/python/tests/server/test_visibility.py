"""With names cached on each host, a change is acknowledged only when a kernel on any host sees it."""

import asyncio
from types import SimpleNamespace

import pytest

from regent_jupyter.container import name_cache
from regent_jupyter.kernels.server.registry import Registry
from regent_jupyter.server import visibility

MOUNT = "50 40 0:60 / /mnt/storage/share rw,nosuid - fuse.glusterfs 10.0.0.1:/share rw,user_id=0,{}allow_other\n"
CHANGES = ("save", "rename", "delete", "restore_checkpoint", "restore_with_pair")


@pytest.fixture
def waits_of(tmp_path, monkeypatch):
    """Makes one change, and returns what happened in order."""

    def run(name, model, *, is_cached=True, host="other"):
        events = []

        async def change(*_):
            events.append("changed")
            return "result"

        async def sleep(seconds):
            events.extend([seconds] if seconds else [])

        (mounts := tmp_path / "mountinfo").write_text(MOUNT.format("" if is_cached else "default_permissions,"))
        monkeypatch.setattr(name_cache, "MOUNTS", mounts)
        registry = Registry()
        registry.records["k"] = {"kind": "kernel", "host": host or registry._own}
        monkeypatch.setattr(visibility, "registry", registry)
        monkeypatch.setattr(visibility, "asyncio", SimpleNamespace(sleep=sleep))
        visibility.install(contents := SimpleNamespace(**dict.fromkeys(CHANGES, change)))
        assert asyncio.run(getattr(contents, name)(model, "a.txt")) == "result"
        return events

    return run


@pytest.mark.parametrize("name", CHANGES)
def test_a_change_waits_for_the_cache_of_a_host_with_a_kernel(waits_of, name):
    assert waits_of(name, {}) == ["changed", name_cache.EXPIRY_S]


def test_nothing_waits_without_the_cache_or_without_a_kernel_elsewhere(waits_of):
    assert waits_of("save", {}, is_cached=False) == ["changed"]
    assert waits_of("save", {}, host=None) == ["changed"]


def test_only_the_last_chunk_of_an_upload_waits(waits_of):
    assert waits_of("save", {"chunk": 1}) == ["changed"]
    assert waits_of("save", {"chunk": -1}) == ["changed", name_cache.EXPIRY_S]
