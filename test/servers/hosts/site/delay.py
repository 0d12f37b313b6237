"""delay.py MILLISECONDS: holds each packet of netfilter queue 0 for that long, until the end of input.

Replaces netem, which not every kernel has. Packets stay in the kernel; only their ids pass through this process.
The constants come from linux/netfilter/nfnetlink_queue.h.
"""

import contextlib
import os
import select
import socket
import struct
import sys
import time
from collections import deque

NETLINK_NETFILTER = 12
SO_RCVBUFFORCE = 33
MSG_PACKET, MSG_CONFIG, MSG_VERDICT_BATCH = 0x300, 0x302, 0x303
CFG_CMD, CFG_PARAMS, CFG_QUEUE_MAXLEN, CFG_MASK, CFG_FLAGS = range(1, 6)
VERDICT_HDR = 2
REQUEST = CMD_BIND = COPY_META = ACCEPT = 1
FLAG_GSO = 4
# After the netlink header, the netfilter header and the first attribute's header.
PACKET_ID_OFFSET = 24


def message(kind: int, attributes: dict[int, bytes]) -> bytes:
    body = bytes(4)
    for key, value in attributes.items():
        body += struct.pack("=HH", 4 + len(value), key) + value + bytes(-len(value) % 4)
    return struct.pack("=IHHII", 16 + len(body), kind, REQUEST, 0, 0) + body


def open_queue() -> socket.socket:
    queue = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    queue.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
    settings = {
        CFG_CMD: struct.pack("!BxH", CMD_BIND, 0),
        CFG_PARAMS: struct.pack("!IB", 0, COPY_META),
        CFG_QUEUE_MAXLEN: struct.pack("!I", 65536),
        CFG_MASK: struct.pack("!I", FLAG_GSO),
        CFG_FLAGS: struct.pack("!I", FLAG_GSO),
    }
    queue.send(message(MSG_CONFIG, settings))
    return queue


def relay(queue: socket.socket, delay_s: float) -> None:
    held: deque[tuple[float, int]] = deque()
    inputs = [queue.fileno(), sys.stdin.fileno()]
    while held or sys.stdin.fileno() in inputs:
        ready, _, _ = select.select(inputs, [], [], max(0, held[0][0] - time.monotonic()) if held else None)
        if sys.stdin.fileno() in ready:
            inputs.pop()
        if queue.fileno() in ready:
            data = queue.recv(65536)
            if struct.unpack_from("=IH", data)[1] == MSG_PACKET:
                held.append((time.monotonic() + delay_s, struct.unpack_from("!I", data, PACKET_ID_OFFSET)[0]))
        last_due = None
        while held and held[0][0] <= time.monotonic():
            _, last_due = held.popleft()
        if last_due is not None:
            queue.send(message(MSG_VERDICT_BATCH, {VERDICT_HDR: struct.pack("!II", ACCEPT, last_due)}))


if __name__ == "__main__":
    # Test hosts have a high CPU weight, and waiting for them would add to the delay.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    with open_queue() as opened:
        print("ready", flush=True)
        relay(opened, float(sys.argv[1]) / 1000)
