"""Loaded by the Jupyter server: replaces its kernel, session and terminal managers with ones that use the supervisors."""
