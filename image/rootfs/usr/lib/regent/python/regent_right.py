"""
Whether this container's Jupyter may still serve. A majority of the etcd members must confirm it, over and over; the reason and the same
figures are in src/domain/right-to-serve.ts. Without that word the container may be cut off, and another Jupyter may be about to start, so
this one is ended. The same answers renew the kernel lease; see regent_jupyter/lease/kernels.py.
"""

import os
import signal
import sys
import time

# Python runs isolated from its surroundings here, and so from this folder.
sys.path.insert(0, os.path.dirname(__file__))
import regent_sessions
from regent_etcd import decoded, encoded, settings
from regent_jupyter.etcd.client import FAILURES, Client
from regent_jupyter.lease.kernels import KernelLease
from regent_jupyter.lease.publisher import LeaseSocket
from regent_sockets import listeners

RIGHT_S = 3.0
ASK_EVERY_S = 0.5
# A question that hangs must not be the only one.
ANSWERS_WITHIN_S = 1.0
KEY = "/regent/serves"
PORT, JUPYTERS_USER = 8888, 1000


def serves_until(until, asked, holder, own):
    """`holder` is "" where no container has the right, and None where no majority answered."""
    if holder is None:
        return until
    return asked + RIGHT_S if holder == own else asked


def now():
    """Also goes on while the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def is_serving():
    return (PORT, JUPYTERS_USER) in listeners()


class Member:
    """This container's own etcd, over a connection that is kept."""

    def __init__(self):
        self._client = Client()

    def holder(self, timeout):
        """`timeout` is in seconds. None where no majority answers."""
        try:
            # Without "serializable" only a majority can answer (etcd documentation, "KV API guarantees").
            found = self._client.call("kv/range", {"key": encoded(KEY.encode())}, timeout).get("kvs", [])
            return decoded(found[0].get("value", "")).decode() if found else ""
        except FAILURES:
            return None


def end_jupyter():
    """At once, with all that it has started. Returns its process id."""
    with open("/etc/service/jupyter/supervise/pid") as file:
        pid = int(file.read())
    sessions = regent_sessions.sessions_of(pid)
    os.kill(pid, signal.SIGKILL)
    regent_sessions.end(sessions)
    return pid


def main():
    member = Member()
    lease_socket = LeaseSocket()
    kernel_lease = KernelLease()
    # Of one that serves already it is not known when it was confirmed last: the first question decides.
    until = now()
    ended = None
    while True:
        asked = now()
        # Without a member of its own a container was never one of a cluster, and there is no other Jupyter.
        serves, has_kernels = is_serving(), kernel_lease.enforce(asked)
        own = settings().get("ETCD_NAME") if serves or has_kernels else None
        if own is not None:
            deadlines = [until] * serves + [kernel_lease.until] * has_kernels
            holder = member.holder(min([ANSWERS_WITHIN_S, *(deadline - asked for deadline in deadlines if deadline > asked)]))
            kernel_lease.renew(asked, holder is not None)
        elif has_kernels:
            kernel_lease.renew(asked, True)
        if own is not None and serves:
            until = serves_until(until, asked, holder, own)
            if holder is not None:
                lease_socket.publish(own, asked, until)
            if now() >= until:
                why = "no majority of the etcd members answers" if holder is None else "another container has it, or none"
                try:
                    pid = end_jupyter()
                    # A thread that waits for storage which is away keeps a killed process, and its port, for a while.
                    if pid != ended:
                        print(f"Jupyter has no right to serve any more, so it is ended: {why}", flush=True)
                    ended = pid
                except (OSError, ValueError):
                    # It has just ended, or another program listens there.
                    pass
        else:
            until = asked + RIGHT_S
        kernel_lease.wait(min(ASK_EVERY_S, max(0.05, until - now())))


if __name__ == "__main__":
    main()
