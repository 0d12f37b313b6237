"""Sets defaults in SSH libraries, which read no system configuration. Arguments that the caller passes always take precedence."""

import functools
import inspect
import os
import pwd
from types import ModuleType
from typing import Any

from regent_jupyter.upstream.patch import replace, require_parameters

from .routes import SSH_PORT, connect_through_proxy, is_container, is_proxied


def adapt_asyncssh(module: ModuleType) -> None:
    """Dask's SSHCluster logs in with asyncssh, and must not depend on the user's ~/.ssh/config."""
    original = module.connect
    require_parameters(original, "host", "port", "config")

    @functools.wraps(original)
    def connect(host: str = "", port: Any = (), **options: Any) -> Any:
        # asyncssh marks an omitted argument with an empty tuple.
        given = {name: value for name, value in options.items() if value != ()}
        if not any(given.get(name) for name in ("options", "sock", "tunnel")):
            options = _asyncssh_defaults(str(host), port or SSH_PORT, given) | given
        return original(host, port, **options)

    replace(module, "connect", connect)


def _asyncssh_defaults(host: str, port: int, given: dict[str, Any]) -> dict[str, Any]:
    if "config" in given:
        return {}
    if is_container(host, port):
        # asyncssh finds the certificate beside the key.
        key = f"/etc/ssh/ssh_user_{pwd.getpwuid(os.getuid()).pw_name}"
        # The keys of an agent could use up the attempts that sshd allows.
        agent = {} if given.get("agent_forwarding") else {"agent_path": None}
        return {"config": None, "client_keys": [key], "known_hosts": "/etc/ssh/ssh_known_hosts", **agent}
    if is_proxied(host):
        files = (os.path.expanduser("~/.ssh/config"), "/etc/ssh/regent_egress.conf")
        return {"config": [file for file in files if os.access(file, os.R_OK)]}
    return {}


def adapt_paramiko(module: ModuleType) -> None:
    original = module.SSHClient.connect
    require_parameters(original, "hostname", "sock")
    signature = inspect.signature(original)

    @functools.wraps(original)
    def connect(*args: Any, **kwargs: Any) -> Any:
        call = signature.bind(*args, **kwargs)
        given = call.arguments
        host, port = given["hostname"], given.get("port", SSH_PORT)
        if given.get("sock") is None and is_proxied(host):
            given["sock"] = connect_through_proxy(host, port, given.get("timeout"))
        return original(*call.args, **call.kwargs)

    replace(module.SSHClient, "connect", connect)
