"""The containers' current hostnames, from the table that the daemon writes (src/domain/containers/hosts-table.ts)."""

import re
import socket
from pathlib import Path


def _entries() -> list[tuple[str, str, str]]:
    return re.findall(r"^(\S+) (\S+-\d+) (\S+)$", Path("/etc/hosts").read_text(), re.MULTILINE)


def hostnames() -> dict[str, str]:
    """Returns each container's hostname, NAME-k, by task id. A new container may have none yet."""
    return {task_id: name for _, name, task_id in _entries()}


def task_ids() -> dict[str, str]:
    """Returns each container's task id by address and by hostname."""
    return {key: task_id for address, name, task_id in _entries() for key in (address, name)}


def name_option() -> str:
    """Returns " --name NAME" for a suggested command, or nothing in the default cluster."""
    # A container's own hostname is its task id.
    cluster = re.sub(r"-s\d+-g\d+-i\d+$", "", socket.gethostname())
    return "" if cluster == "regent" else f" --name {cluster}"
