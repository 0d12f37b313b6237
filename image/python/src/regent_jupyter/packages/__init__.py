"""The user's Python packages: a store of archives on the share, and a virtual environment on each container's disk. See image/README.md."""
