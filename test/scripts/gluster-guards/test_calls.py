"""The guards' calls to glusterd and to a brick."""

from uuid import UUID

import pytest
from gluster_guards import brick_client, guard_heal, rpc
from gluster_guards.layout import read_fields
from gluster_guards.probe_brick import Peer, problem_of

INCREMENT = {"trusted.afr.share-client-0": guard_heal.ONE_MISSED_WRITE}


def test_an_increment_is_the_request_that_the_brick_has_applied(replying, calls, bricks, attributes):
    link, brick = replying("increment")
    brick_client.add_to_counters(link, UUID(bytes=attributes(bricks[1] / "counted")["trusted.gfid"]), INCREMENT)
    assert rpc.receive(brick) == calls["increment"][0]


def test_an_increment_reports_a_deleted_file(replying):
    with pytest.raises(FileNotFoundError):
        brick_client.add_to_counters(replying("incrementDeleted")[0], UUID(int=99), INCREMENT)


@pytest.mark.parametrize(
    ("glusterd", "brick", "problem"),
    [
        (["port"], ["ping"], None),
        (["port"], [], "it is unresponsive"),
        (["unknownPort"], ["ping"], "glusterd does not know its port"),
        ([], [], None),
    ],
)
def test_the_probe_blames_the_brick_only_if_glusterd_answers(glusterd, brick, problem, replying, state):
    fields = read_fields(next(state.glob("vols/share/bricks/*brick1")))
    peers = Peer(lambda: replying(*glusterd)[0]), Peer(lambda: replying(*brick)[0])
    assert problem_of(*peers, fields["path"], int(fields["listen-port"])) == problem


def test_the_probe_removes_a_wrong_port_from_the_port_map(replying, calls, recording):
    link, glusterd = replying("port")
    assert "instead of 7" in problem_of(Peer(lambda: link), None, f"{recording['root']}/brick1", 7)
    assert rpc.receive(glusterd) == calls["port"][0]
    assert rpc.receive(glusterd).startswith(rpc.call_header(rpc.SIGN_OUT))
