"""
Writes the archive of a backup. Runs as root, with only the standard library.

May import: container.share, container.stale_mount, etcd, packages.pin, regent_snapshot.
"""
