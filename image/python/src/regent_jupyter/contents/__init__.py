"""
Jupyter's contents API on the share: atomic writes, chunked uploads and fast listings.

May import: container, regent_checkpoint.memory.
"""
