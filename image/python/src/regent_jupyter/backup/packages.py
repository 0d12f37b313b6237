"""
Checks that a backup holds the packages' manifest with all its archives.

The backup's lock normally keeps writers from deleting an archive (packages/pin.py). But the share drops a lock without notice when its
client reconnects, and a file can seem missing while another host replaces it.
"""

import os

# As tar names them.
MANIFEST = "./home/.packages/manifest.json"
_ARCHIVES = "./home/.packages/zip"
# src/adapters/backup/node-archive.ts starts the backup over on this message.
PACKAGES_CHANGED = "the packages changed while they were read"


def _list_archives() -> set[str]:
    try:
        return {f"{_ARCHIVES}/{name}" for name in os.listdir(_ARCHIVES) if name.endswith(".zip")}
    except OSError:
        # Either nothing is installed, or tar reports the error.
        return set()


class PackageCheck:
    """Create it in the share before tar starts. It reads only names, because it runs as root in the user's folder."""

    def __init__(self) -> None:
        self._awaited = _list_archives()

    def note_archived(self, name: str) -> None:
        if name == MANIFEST:
            # An install may have finished since tar started.
            self._awaited |= _list_archives()
        self._awaited.discard(name)

    def has_missed_archive(self) -> bool:
        """An archive that tar skipped and that still exists is newer than the manifest in the backup."""
        return not all(map(os.path.lexists, self._awaited))
