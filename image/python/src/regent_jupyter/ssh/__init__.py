"""
Lets SSH clients other than `ssh` reach the containers, and other hosts through the egress proxy.

May import: container, upstream.patch.
"""
