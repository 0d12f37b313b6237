"""The few ONC RPC messages (RFC 5531) that Regent exchanges with GlusterFS."""

import os
import socket
import struct

GLUSTERD_PORT = 24007
CALL, REPLY = 0, 1

# The program, its version and the procedure's number.
Procedure = tuple[int, int, int]
PING = (123451501, 1, 2)
SET_VOLUME = (14398633, 2, 1)
GET_VOLFILE = (14398633, 2, 2)
VOLFILE_CHANGED = (52743234, 1, 1)
PORT_OF_BRICK = (34123456, 1, 1)
SIGN_OUT = (34123456, 1, 5)
XATTROP = (1298437, 400, 33)

_LAST_FRAGMENT = 1 << 31


def connect(address: str, port: int, timeout_s: float, root: str = "") -> socket.socket:
    """Connects, with TLS if the GlusterFS whose files are below `root` uses it."""
    link = socket.create_connection((address, port), timeout_s)
    if not os.path.exists(f"{root}/var/lib/glusterd/secure-access"):
        return link
    # A local cluster's probes save the memory of this import.
    import ssl

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # Like GlusterFS, this accepts any certificate of the cluster's CA.
    context.check_hostname = False
    context.load_verify_locations(f"{root}/etc/ssl/glusterfs.ca")
    context.load_cert_chain(f"{root}/etc/ssl/glusterfs.pem")
    return context.wrap_socket(link)


def pack(*numbers: int) -> bytes:
    return struct.pack(f">{len(numbers)}i", *numbers)


def unpack(data: bytes, count: int) -> tuple[int, ...]:
    if len(data) < 4 * count:
        raise ConnectionError("truncated message")
    return struct.unpack_from(f">{count}i", data)


def pack_text(text: bytes) -> bytes:
    return pack(len(text)) + text + bytes(-len(text) % 4)


def call_header(procedure: Procedure) -> bytes:
    """Returns the header of a call without credentials."""
    return pack(1, CALL, 2, *procedure, 0, 0, 0, 0)


def reply_header(call_id: int) -> bytes:
    """Returns the header of a successful reply."""
    return pack(call_id, REPLY, 0, 0, 0, 0)


def result_of(reply: bytes) -> bytes:
    header = reply_header(*unpack(reply, 1))
    if not reply.startswith(header):
        raise ConnectionError("the call was rejected")
    return reply.removeprefix(header)


def send(link: socket.socket, message: bytes) -> None:
    link.sendall(struct.pack(">I", _LAST_FRAGMENT | len(message)) + message)


def _read(link: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        if not (part := link.recv(min(size - len(data), 65536))):
            raise ConnectionError("the connection was closed")
        data += part
    return data


def receive(link: socket.socket) -> bytes:
    """Reads one message. GlusterFS never splits one into fragments."""
    return _read(link, int.from_bytes(_read(link, 4), "big") & ~_LAST_FRAGMENT)


def call(link: socket.socket, procedure: Procedure, arguments: bytes = b"") -> bytes:
    """Calls a procedure and returns its result. Ignores the server's notifications."""
    send(link, call_header(procedure) + arguments)
    while unpack(message := receive(link), 2)[1] == CALL:
        pass
    return result_of(message)
