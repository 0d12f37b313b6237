"""When the relay considers a client healthy, and what it changes otherwise."""

import re

import pytest
from gluster_guards import rpc, volfile_relay
from gluster_guards.client_watch import _reaches_all_bricks


@pytest.mark.parametrize(
    ("client", "sockets", "is_healthy"), [("healthy", 3, True), ("healthy", 2, False), ("disconnected", 3, False), ("lostLock", 3, False)]
)
def test_a_client_is_healthy_only_if_all_its_files_reach_all_bricks(client, sockets, is_healthy, recording, write_files):
    assert _reaches_all_bricks(write_files(recording["clients"][client]), sockets) == is_healthy


@pytest.mark.parametrize("line", ["child_up[1] = 0", "child_up[1] = 255", ""])
def test_a_connected_brick_does_not_count_until_the_replicator_uses_it(line, recording, write_files):
    files = {name: text.replace("\nchild_up[1] = 1", f"\n{line}") for name, text in recording["clients"]["healthy"].items()}
    assert not _reaches_all_bricks(write_files(files), 3)


def test_a_degraded_volfile_differs_only_in_two_options_of_the_replicator(calls):
    result = rpc.result_of(calls["volfile"][1])
    volfile = result[12 : 12 + rpc.unpack(result, 3)[2]]
    degraded = volfile_relay.degraded(volfile)
    options = b"option ensure-durability off\noption post-op-delay-secs 0\n"
    assert options in re.search(rb"(?s)volume share-replicate-0\n.*?end-volume", degraded)[0]
    assert degraded.replace(options, b"") == volfile
    assert volfile_relay.degraded(degraded) == degraded
