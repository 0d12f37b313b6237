"""A local cluster with a full disk sets the limit on a file's size to 0."""

import resource

from regent_checkpoint.records import Head
from regent_checkpoint.store import Store


def test_the_head_is_still_updated(tmp_path):
    store = Store(tmp_path, "kernel")
    store.write_head(Head(1))
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, limits[1]))
    try:
        store.write_head(Head(2))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert store.read_head() == Head(2)
