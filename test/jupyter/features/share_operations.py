"""Runs in the node image, while share-errors.test.ts injects errors. The arguments are the name of an operation and its parameters."""

import sys

from regent_jupyter.contents.atomic import replacing
from regent_jupyter.contents.uploads import FIRST, LAST, Upload


def save(target):
    with replacing(target) as path, open(path, "w") as file:
        file.write("new")


def upload(target):
    chunks = Upload(target)
    chunks.add(FIRST, b"ne")
    chunks.add(LAST, b"w")
    chunks.finish()


def seed_etcd():
    """Prints the content of the snapshot that would be installed, and the list of skipped snapshots."""
    from regent_jupyter.etcd import seed

    seed.SCRATCH.mkdir()
    seed.install = lambda database, *_: print(database.read_text())
    print(seed.from_snapshot(b"key", 0)["skipped"])


{"save": save, "upload": upload, "seed_etcd": seed_etcd}[sys.argv[1]](*sys.argv[2:])
