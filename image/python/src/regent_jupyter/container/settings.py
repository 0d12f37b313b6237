"""
The cluster's settings that apply inside a container. Each is a local file, which is read at each use, because services start before the
daemon installs it. A missing or empty file means the default.
"""

import json
from pathlib import Path
from typing import Any

FOLDER = Path("/etc/regent")
DEFAULT_VERSIONS_MIB = 1024


def _read(name: str) -> str:
    try:
        return (FOLDER / name).read_text().strip()
    except FileNotFoundError:
        return ""


def keeps_outputs() -> bool:
    return _read("keep-outputs") != "off"


def versions_bytes() -> int:
    """0 turns the history off."""
    return int(_read("versions-size") or DEFAULT_VERSIONS_MIB) << 20


def identity_key() -> str:
    """Empty while logins are off."""
    return _read("identity-key")


def timezone_environment() -> dict[str, str]:
    return {"TZ": zone} if (zone := _read("timezone")) else {}


def jupyter_config() -> dict[str, Any]:
    """Only the notebook user can read it. Raises OSError until the daemon has installed it."""
    return json.loads((FOLDER / "jupyter_server_config.json").read_bytes())


def notebook_root() -> Path:
    return Path(jupyter_config()["ServerApp"]["root_dir"])
