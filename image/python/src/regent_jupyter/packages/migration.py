"""
Copies the packages of the old environment, which releases up to 0.3.0 had on the share, into the store.

Such a release may have installed more there since a migration. A new entry therefore starts another migration, of the groups that have
changed. Deletions are not followed, so that the user can remove the old files.
"""

import os
from pathlib import Path

from . import layout, tree
from .errors import DoesNotFit, warn
from .manifest import Manifest
from .store import Store

OLD_VENV = Path(layout.OLD_VENV)
# The checkouts of `pip install -e git+…` are the user's working copies, and stay on the share.
CHECKOUTS = "src"


def _entries(known: set[str]) -> set[str]:
    """Leaves out a package that is still being installed, so that it counts as new when it is complete."""
    try:
        found = set(tree.entries(OLD_VENV)) - {CHECKOUTS}
    except (FileNotFoundError, NotADirectoryError):
        return set()
    return {entry for entry in found if entry in known or not entry.endswith(".dist-info") or os.path.exists(OLD_VENV / entry / "RECORD")}


def is_due(manifest: Manifest) -> bool:
    known = set(manifest.old_entries)
    return not _entries(known) <= known


def migrate(store: Store) -> None:
    manifest = store.manifest
    if not is_due(manifest):
        return
    warn(f"copying the packages of {OLD_VENV}, which can take minutes")
    entries = _entries(set(manifest.old_entries))
    groups = tree.scan(OLD_VENV, leave_out=(CHECKOUTS,))
    signatures = {group: tree.signature(files) for group, files in groups.items()}
    changed = {group: files for group, files in groups.items() if signatures[group] != manifest.old_groups.get(group)}
    try:
        store.commit(manifest._replace(old_entries=sorted(entries), old_groups=signatures), OLD_VENV, changed)
    except DoesNotFit as error:
        raise DoesNotFit(f"{error}. Until they are copied, remove packages by deleting their folders in {OLD_VENV}") from error
