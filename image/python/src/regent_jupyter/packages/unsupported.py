"""Packages that cannot work in a cluster. src/host/image/unsupported.ts reads the same list, and refuses to build them in."""

import json
from pathlib import Path

_FEATURES = json.loads(Path(__file__).with_name("unsupported.json").read_bytes())


def _reasons(key: str) -> dict[str, str]:
    return {name: feature["reason"] for feature in _FEATURES for name in feature[key]}


# Each of these maps a name to the reason.
PACKAGES = _reasons("packages")
SERVER_EXTENSIONS = _reasons("serverExtensions")
LAB_EXTENSIONS = _reasons("labExtensions")
