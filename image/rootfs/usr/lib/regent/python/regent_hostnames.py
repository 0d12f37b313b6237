"""The containers' current hostnames, from the table that the daemon writes (src/domain/hosts-table.ts)."""

import re
from pathlib import Path


def hostnames() -> dict[str, str]:
    """NAME-k by task id. A new container may have none yet."""
    entries = re.findall(r"^\S+ (\S+-\d+) (\S+)$", Path("/etc/hosts").read_text(), re.MULTILINE)
    return {task_id: name for name, task_id in entries}
