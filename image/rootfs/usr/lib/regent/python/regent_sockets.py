"""Which sockets of this container listen, and whose they are."""

import socket
import struct

# linux/netlink.h, linux/sock_diag.h; a state is a bit: TCP_LISTEN is the tenth.
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, LISTENS = 4, 20, 1 << 10
REQUEST_ALL, ERROR, DONE = 0x301, 2, 3
HEADER = struct.Struct("=IHHII")
# inet_diag_req_v2: family, protocol, extensions, states, and which socket: any.
QUESTION = struct.Struct("=BBBxI48x")
# inet_diag_msg: behind family, state, timer and retries the port, as the network has it; the user comes 60 bytes after.
PORT, USER = struct.Struct(">4xH"), struct.Struct("=64xI")


def listeners():
    """Pairs of port and user id, over IPv4 and IPv6."""
    try:
        return asked(socket.AF_INET) + asked(socket.AF_INET6)
    except OSError:
        # A kernel without the module inet_diag. Its table has every connection of the machine's in it: it takes 70 times as long.
        return read("/proc/net/tcp") + read("/proc/net/tcp6")


def asked(family):
    """sock_diag(7)"""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.settimeout(1)
        question = QUESTION.pack(family, socket.IPPROTO_TCP, 0, LISTENS)
        kernel.send(HEADER.pack(HEADER.size + len(question), SOCK_DIAG_BY_FAMILY, REQUEST_ALL, 1, 0) + question)
        found = []
        while True:
            answer, at = kernel.recv(65536), 0
            while at < len(answer):
                length, kind, *_ = HEADER.unpack_from(answer, at)
                if kind == DONE:
                    return found
                if kind == ERROR:
                    raise OSError("the kernel does not tell its sockets")
                found.append(PORT.unpack_from(answer, at + HEADER.size) + USER.unpack_from(answer, at + HEADER.size))
                at += (length + 3) & ~3


def read(table):
    """proc(5): the fields are number, local, remote, state (0A is "listens"), …, user (the eighth)."""
    try:
        with open(table) as lines:
            fields = [line.split() for line in lines][1:]
    except OSError:
        return []
    return [(int(line[1].rsplit(":", 1)[1], 16), int(line[7])) for line in fields if line[3] == "0A"]
