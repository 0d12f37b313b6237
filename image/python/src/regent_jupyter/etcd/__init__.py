"""
Seeds and maintains this container's etcd member. Uses only the standard library.

May import: container, regent_etcd, regent_snapshot.
"""
