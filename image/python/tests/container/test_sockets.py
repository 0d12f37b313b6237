"""A container uses regent_sockets.py to check that Jupyter is listening."""

import os
import socket
from pathlib import Path
from unittest.mock import Mock

import pytest

import regent_sockets

IPV6_ADDRESSES = Path("/proc/net/if_inet6")
needs_ipv6 = pytest.mark.skipif(not (IPV6_ADDRESSES.exists() and IPV6_ADDRESSES.read_text()), reason="the machine has no IPv6")


@pytest.mark.parametrize("source", ["netlink", "/proc/net"])
@pytest.mark.parametrize(("host", "family"), [("127.0.0.1", socket.AF_INET), pytest.param("::1", socket.AF_INET6, marks=needs_ipv6)])
def test_a_listening_socket_is_reported_with_its_user(monkeypatch, source, host, family):
    if source == "/proc/net":
        monkeypatch.setattr(regent_sockets, "asked", Mock(side_effect=OSError))
    with socket.create_server((host, 0), family=family) as server:
        port = server.getsockname()[1]
        assert [found for found in regent_sockets.listeners() if found[0] == port] == [(port, os.getuid())]
