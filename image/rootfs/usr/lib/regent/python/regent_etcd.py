"""etcd's gRPC gateway (etcd documentation, "Why gRPC gateway"): this container's own member, or any etcd behind a UNIX socket."""

import base64
import http.client
import socket


def encoded(key):
    """Keys and values travel in base64."""
    return base64.b64encode(key).decode()


def decoded(text):
    return base64.b64decode(text)


def settings():
    """With what this container's etcd was started; nothing before its first start."""
    try:
        with open("/etc/regent/etcd.env") as lines:
            return dict(line.strip().split("=", 1) for line in lines if "=" in line)
    except OSError:
        return {}


class UnixConnection(http.client.HTTPConnection):
    """`path` is the socket's file; `timeout` is in seconds."""

    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)
