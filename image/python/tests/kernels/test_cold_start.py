"""Where the kernels of a restarted cluster are restored. Jupyter serves before the followers are ready."""

import asyncio
from pathlib import Path

import pytest

from regent_jupyter.kernels.link import Json
from regent_jupyter.kernels.server import open_list
from regent_jupyter.kernels.server import registry as module

HOSTS = ("leader", "first", "second")


class IdleHost:
    """A connected supervisor without processes."""

    def __init__(self, task_id: str, *_: object) -> None:
        self.task_id, self.accepts, self.was_tried, self.is_connected = task_id, True, True, True
        self.states: Json = {}

    async def call(self, *_: object) -> Json:
        return {"result": 1 << 30}

    def outlive_server(self) -> None:
        pass


@pytest.fixture(autouse=True)
def share(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "Host", IdleHost)
    monkeypatch.setattr(open_list, "PATH", str(tmp_path / "open.json"))


def roster(count: int, *accepting: str) -> Json:
    hosts = [{"taskId": host, "address": "", "accepts": host in accepting} for host in HOSTS]
    return {"version": [1, count], "self": "leader", "placement": "spread", "hosts": hosts}


async def restore(former_hosts: dict[str, str], *later: Json) -> set[str]:
    """Restarts the lost kernels while the later rosters arrive, and returns their containers."""
    registry = module.Registry()
    registry.records = {key: open_list.kernel_record(key, "python3", "", {}, []) | {"host": host} for key, host in former_hosts.items()}
    await registry.open(roster(1, "leader"), "")
    lost = [key for key, host in former_hosts.items() if host not in HOSTS]
    starts = asyncio.gather(*(registry.start(dict(registry.records[key]), {}) for key in lost))
    for each in later:
        await asyncio.wait([starts], timeout=0.05)
        registry.set_roster(each)
    await asyncio.wait_for(starts, 10)
    return {registry.records[key]["host"] for key in lost}


def test_spread_kernels_wait_for_all_followers() -> None:
    later = roster(2, "leader", "first"), roster(3, *HOSTS)
    assert asyncio.run(restore({"a": "gone", "b": "also gone"}, *later)) == {"first", "second"}


def test_a_follower_that_stays_away_does_not_keep_them_from_starting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "FOLLOWERS_TIMEOUT_S", 0.01)
    assert asyncio.run(restore({"a": "gone", "b": "also gone"})) == {"leader"}


def test_a_failover_that_kernels_have_survived_does_not_wait() -> None:
    assert asyncio.run(restore({"a": "gone", "b": "first"})) == {"leader"}


def test_the_kernels_of_one_lost_container_do_not_wait() -> None:
    assert asyncio.run(restore({"a": "gone", "b": "gone"})) == {"leader"}
