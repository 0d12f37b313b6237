"""A minimal client of one brick. Unlike a direct change of an attribute, its update is atomic, is indexed, and notifies other clients."""

import errno
import os
import socket
from uuid import UUID, uuid4

from . import rpc

TIMEOUT_S = 30
ADD_32_BIT_ARRAY = 0
BINARY_VALUE = 6


def _check_status(result: bytes) -> None:
    status, error = rpc.unpack(result, 2)
    if status < 0:
        # A brick reports a deleted file as stale.
        raise OSError(errno.ENOENT if error == errno.ESTALE else error, f"the brick refused a request: {os.strerror(error)}")


def connect(address: str, port: int, brick: str, root: str) -> socket.socket:
    """Connects to the brick with that folder, with the certificate of the GlusterFS whose files are below `root`."""
    fields = {"remote-subvolume": brick, "process-uuid": f"regent-{uuid4()}", "fops-version": rpc.XATTROP[0], "mgmt-version": 0}
    pairs = [(name.encode(), os.fsencode(f"{value}\0")) for name, value in fields.items()]
    packed = b"".join(rpc.pack(len(name), len(value)) + name + b"\0" + value for name, value in pairs)
    link = rpc.connect(address, port, TIMEOUT_S, root)
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    _check_status(rpc.call(link, rpc.SET_VOLUME, rpc.pack_text(rpc.pack(len(pairs)) + packed)))
    return link


def _pack_dictionary(values: dict[str, bytes]) -> bytes:
    pairs = b"".join(rpc.pack_text(f"{name}\0".encode()) + rpc.pack(BINARY_VALUE) + rpc.pack_text(value) for name, value in values.items())
    return rpc.pack(len(pairs), len(values), len(values)) + pairs


def add_to_counters(link: socket.socket, gfid: UUID, increments: dict[str, bytes]) -> None:
    """Adds arrays of 32-bit numbers to a file's extended attributes. Raises FileNotFoundError if the file is gone."""
    arguments = gfid.bytes + rpc.pack(ADD_32_BIT_ARRAY) + _pack_dictionary(increments) + _pack_dictionary({})
    _check_status(rpc.call(link, rpc.XATTROP, arguments))
