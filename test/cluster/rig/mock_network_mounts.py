"""mock_network_mounts.py SCRIPT ARGUMENT…: runs a script for which a tmpfs named `nas:/…` is NFS, and one named `//nas/…` is CIFS."""

import runpy
import sys
from pathlib import Path
from unittest.mock import patch

read_bytes = Path.read_bytes


def with_network_types(path: Path) -> bytes:
    return read_bytes(path).replace(b" - tmpfs nas:/", b" - nfs4 nas:/").replace(b" - tmpfs //nas/", b" - cifs //nas/")


del sys.argv[0]
sys.path[0] = str(Path(sys.argv[0]).parent)
with patch.object(Path, "read_bytes", with_network_types):
    runpy.run_path(sys.argv[0], run_name="__main__")
