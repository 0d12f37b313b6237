"""
The user's Python packages: a store of archives on the share, and a virtual environment on each container's disk. See image/README.md.

May import: container.hostnames, upstream.patch, regent_pip, regent_sessions.
"""
