"""
The parts of the Jupyter server that belong to no single feature. regent_standby.py assembles the server.

May import: container, contents, kernels, lease, packages, upstream.patch, regent_checkpoint.status.
"""
