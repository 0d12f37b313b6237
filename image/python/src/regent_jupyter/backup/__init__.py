"""
Writes the archive of a backup. Runs as root, with only the standard library.

May import: container.share, etcd, packages.pin, regent_snapshot.
"""
