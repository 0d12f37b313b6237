import pytest

from regent_snapshot import to_keep


@pytest.mark.parametrize(
    ("clusters", "keep", "expected"),
    [("aaaabbc", 3, [0, 1, 2, 4, 6]), ("bba", 3, [0, 1, 2]), ("abcdef", 1, [0, 1, 2, 3, 4])],
)
def test_retention_keeps_the_latest_snapshot_of_up_to_four_previous_etcd_clusters(clusters, keep, expected):
    """`clusters` has the etcd cluster id of each snapshot, newest first. "a" is the current cluster."""
    snapshots = [
        {"file": f"20261219T10{59 - k}00Z-r{100 - k}-{cluster}-{'0' * 32}.db", "isFormer": cluster != "a"}
        for k, cluster in enumerate(clusters)
    ]
    assert to_keep(snapshots, keep) == {snapshots[k]["file"] for k in expected}
