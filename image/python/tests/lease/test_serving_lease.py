"""The container's side of the serving lease. test/unit/domain/jupyter/serving-lease.test.ts tests the daemon's side with the same file."""

import json

import pytest
from support.installation import CHECKOUT

import regent_right

CASES = json.loads((CHECKOUT / "test/fixtures/serving-lease.json").read_text())


def test_the_container_uses_the_same_constants_as_the_daemon():
    assert CASES["constants"] == {
        "key": regent_right.KEY,
        "leaseMs": regent_right.RIGHT_S * 1000,
        "pollMs": regent_right.ASK_EVERY_S * 1000,
        "jupyterPort": regent_right.PORT,
    }


@pytest.mark.parametrize("read", CASES["reads"], ids=lambda read: read["name"])
def test_the_container_computes_the_same_deadline_as_the_daemon(read):
    assert regent_right.serves_until(read["untilMs"] / 1000, read["askedMs"] / 1000, read["holder"], "own") == read["expectedMs"] / 1000
