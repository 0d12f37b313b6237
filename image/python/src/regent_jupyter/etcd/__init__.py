"""
Seeds and maintains this container's etcd member. Runs on the system's Python, where `wal` needs Debian's python3-crc32c.

May import: container, regent_etcd, regent_snapshot.
"""
