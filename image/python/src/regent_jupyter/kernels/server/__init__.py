"""
Loaded by the Jupyter server: replaces its kernel, session and terminal managers with ones that use the supervisors.

May import: container, kernels.link, kernels.user_python, upstream.patch, regent, regent_checkpoint.room.
"""
