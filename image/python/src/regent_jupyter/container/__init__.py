"""
The container itself: its settings, its peers, its mount of the share and its small helper programs. Uses only the standard library.

May import: nothing.
"""
