"""
Writes the archive of a backup. Runs as root, with only the standard library.

May import: etcd, packages.pin, regent_snapshot.
"""
