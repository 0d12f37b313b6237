"""The message for a kernel that ran out of memory."""

import socket

import pytest

from regent_checkpoint import memory
from regent_jupyter.kernels.supervisor.kill_report import out_of_memory_message
from regent_jupyter.outputs.runs import Run, Runs


@pytest.mark.parametrize(
    ("limits", "cluster", "expected"),
    [
        ([1024 << 20], "regent", ["1024 MiB", "`./regent apply --mem 2G`"]),
        # On cgroup v1, Mesos adds 32 MiB to the limit of the outer cgroup.
        ([672 << 20, 640 << 20], "my-lab", ["640 MiB", "`./regent apply --mem 2G --name my-lab`"]),
        (["max", 2**63 - 4096], "regent", ["the host ran out of memory"]),
    ],
)
def test_the_message_names_the_lowest_limit_and_the_command_for_this_cluster(tmp_path, monkeypatch, limits, cluster, expected):
    for limit in limits:
        (tmp_path / f"limit-{limit}").write_text(f"{limit}\n")
    monkeypatch.setattr(memory, "CGROUPS", [(file, ()) for file in tmp_path.glob("limit-*")])
    monkeypatch.setattr(socket, "gethostname", lambda: f"{cluster}-s0-g1-i12")
    for part in expected:
        assert part in out_of_memory_message()


def test_a_journal_of_an_earlier_release_opens_without_a_reason():
    runs = Runs({"a": Run("a", "n.ipynb", "cell", "x", 0, lost="running", revision=1)}, 1)
    update = runs.update_since(0)
    del update["changed"][0]["lost_reason"]
    assert Runs().updated(update) == runs
