"""etcd's accounts: `root` for Regent and operators, `viewer` and `notebook` for the notebook user's reads and writes."""

import hmac
import subprocess
from collections.abc import Iterator

from regent_etcd import encoded

from .client import ROOT_PASSWORD, Client, Json, RefusedError

# The serving lease, and the probes of `chaos` and `verify`. Sorted.
RESERVED_PREFIXES = (b"/regent/", b"regent-chaos/", b"regent-verify/")


def user_ranges() -> Iterator[Json]:
    """All keys outside the reserved prefixes."""
    begin = b"\0"
    for prefix in RESERVED_PREFIXES:
        yield {"key": encoded(begin), "range_end": encoded(prefix)}
        begin = prefix[:-1] + bytes([prefix[-1] + 1])
    yield {"key": encoded(begin), "range_end": encoded(b"\0")}


def notebook_password() -> str:
    return hmac.digest(ROOT_PASSWORD.read_bytes(), b"notebook", "sha256").hex()


def create(client: Client, method: str, request: Json) -> bool:
    """False if it exists."""
    try:
        client.call(method, request)
    except RefusedError as error:
        if "already exists" not in str(error):
            raise
        return False
    return True


def enable_authentication(client: Client) -> None:
    """Idempotent. Authentication is enabled last, so an interrupted call is repeated in full."""
    if client.call("auth/status").get("enabled"):
        return
    accounts = (("root", ROOT_PASSWORD.read_text(), None), ("viewer", "viewer", "READ"), ("notebook", notebook_password(), "READWRITE"))
    for name, password, permission in accounts:
        if not create(client, "auth/user/add", {"name": name, "password": password}):
            client.call("auth/user/changepw", {"name": name, "password": password})
        create(client, "auth/role/add", {"name": name})
        for keys in user_ranges() if permission else ():
            client.call("auth/role/grant", {"name": name, "perm": {"permType": permission, **keys}})
        client.call("auth/user/grant", {"user": name, "role": name})
    client.call("auth/enable")


def reset_root_password() -> None:
    """Uses the member's certificate. Without this password the serving lease cannot be read."""
    command = ["/usr/local/bin/etcdctl", "user", "passwd", "root", "--interactive=false"]
    subprocess.run(command, input=ROOT_PASSWORD.read_bytes() + b"\n", check=False)
