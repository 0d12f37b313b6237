"""Gives a container the folder's host paths and its owner's groups. `init` runs this as root, before any process of the user exists."""

import json
import os
import stat
import sys
from pathlib import Path

from regent_jupyter.container.share import NOTEBOOK_DIR, NOTEBOOK_DIR_DESCRIPTION

# `git gc` would otherwise prune the worktrees that only the host can see.
GIT_CONFIG = "[gc]\n\tworktreePruneExpire = never\n"


def create_link(link: Path, target: str) -> None:
    """Creates a symbolic link that every user can reach. Raises FileExistsError instead of replacing a file or following another link."""
    for parent in reversed(link.parents):
        if parent.is_symlink():
            raise FileExistsError(f"{parent} is a link")
        parent.mkdir(exist_ok=True)
    if not (link.is_symlink() and os.readlink(link) == target):
        link.symlink_to(target)
    # The folder may be below /root. The keys in /root/.ssh have permissions of their own.
    for parent in link.parents:
        if not (mode := parent.stat().st_mode) & stat.S_IXOTH:
            parent.chmod(mode | stat.S_IXOTH)


def add_groups(group_file: Path, groups: list[tuple[str, int]]) -> None:
    """Adds groups whose only member is the notebook user. That user never joins an existing group, so a taken name gets `host-`."""
    entries = [line.split(":") for line in group_file.read_text().splitlines()]
    names = {entry[0] for entry in entries}
    gids = {int(entry[2]) for entry in entries}
    with group_file.open("a") as file:
        file.writelines(f"{'host-' if name in names else ''}{name}:x:{gid}:regent\n" for name, gid in groups if gid not in gids)


def main() -> None:
    description = json.loads(Path(NOTEBOOK_DIR_DESCRIPTION).read_bytes())
    add_groups(Path("/etc/group"), [(group["name"], group["gid"]) for group in description["groups"]])
    with open("/etc/gitconfig", "a") as file:
        file.write(GIT_CONFIG)
    links = dict.fromkeys(description["paths"], NOTEBOOK_DIR) | {"/usr/local/bin/git": "/usr/lib/regent/git-with-host-paths"}
    for link, target in links.items():
        try:
            create_link(Path(link), target)
        except OSError as error:
            print(f"notebook-dir: cannot create the link {link}: {error}", file=sys.stderr)


if __name__ == "__main__":
    main()
