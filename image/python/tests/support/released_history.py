"""Reads a whole history of earlier versions, so that two releases can be compared on the same data."""

import stat
from pathlib import Path
from typing import Any

from support.versions import Manager

FIELDS = ("id", "path", "kind", "type", "at_ms", "size", "author")


def read_tree(path: Path) -> dict[str, Any]:
    """Returns the mode and content of a file, a symbolic link, or a folder with everything in it."""
    if path.is_symlink():
        return {"link": str(path.readlink())}
    content = {each.name: read_tree(each) for each in sorted(path.iterdir())} if path.is_dir() else path.read_text(encoding="utf-8")
    return {"mode": stat.filemode(path.stat().st_mode), "content": content}


async def restore_all(manager: Manager, paths: list[str]) -> list[dict[str, Any]]:
    """Restores every version of these paths, and every deletion, under a new name. Returns each one's fields and what was restored."""
    versions = [version for path in paths for version in await manager.list_versions(path) if version.kind != "deleted"]
    # Restoring a deletion takes it out of the history, so the deletions come last.
    versions += sorted(manager.history.deletions(""), key=lambda version: (version.id, version.path))
    restored: list[dict[str, Any]] = []
    for number, version in enumerate(versions):
        target = f"restored-{number}"
        await manager.restore_version(version.path, str(version.id), target)
        restored.append({name: getattr(version, name) for name in FIELDS} | read_tree(Path(target)))
    return restored
