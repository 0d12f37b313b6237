"""
Regent inside a container: the Jupyter server's parts, the kernel supervisor and the container's services.

Every Python of the user imports this package when it starts, so this file stays empty. Each subpackage lists the other parts of the
distribution that it may import, and tests/test_imports.py enforces the lists.

May import: nothing.
"""
