"""
The serving lease and the kernel lease, which the watchdog regent_right.py renews. Uses only the standard library.

May import: regent_sessions.
"""
