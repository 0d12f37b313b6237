"""
Runs `git worktree` so that a repository stays valid both in the containers and on the host.

Git records a worktree by its real path, and prunes the record if that path is missing. The folder's real path in a container does not
exist on the host, and the host's other folders do not exist in a container.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from regent_jupyter.container.share import NOTEBOOK_DIR, NOTEBOOK_DIR_DESCRIPTION

GIT = "/usr/bin/git"
OPTIONS_WITH_VALUE = {"-C", "-c", "--git-dir", "--work-tree", "--namespace", "--config-env", "--attr-source"}


def _split_options(arguments: list[str]) -> tuple[list[str], list[str]]:
    """Separates git's global options from the command."""
    index = 0
    while index < len(arguments) and arguments[index].startswith("-"):
        index += 2 if arguments[index] in OPTIONS_WITH_VALUE else 1
    return arguments[:index], arguments[index:]


def _repository_in_folder(options: list[str]) -> Path | None:
    """Returns the repository's main .git folder, or None if that is not in the notebook folder."""
    found = subprocess.run([GIT, *options, "rev-parse", "--path-format=absolute", "--git-common-dir"], capture_output=True, check=False)
    repository = Path(os.fsdecode(found.stdout.removesuffix(b"\n")))
    return repository if repository.is_relative_to(NOTEBOOK_DIR) else None


def _worktrees(repository: Path) -> Iterator[tuple[Path, Path]]:
    """Yields each worktree's record in the repository, and the `.git` file that the record names."""
    for record in repository.glob("worktrees/*/gitdir"):
        yield record, record.parent / os.fsdecode(record.read_bytes().removesuffix(b"\n"))


def _may_exist_only_on_host(git_file: Path) -> bool:
    """Checks whether a missing file is outside the notebook folder, or below an empty folder, which is how a mount of the host appears."""
    if os.path.exists(git_file):
        return False
    nearest = next(parent for parent in git_file.resolve().parents if os.path.isdir(parent))
    return not (nearest.is_relative_to(NOTEBOOK_DIR) and os.listdir(nearest))


def _protect_invisible(repository: Path, names: set[str] | None = None) -> None:
    """Exits if git would forget a worktree that may exist on the host. `names` selects worktrees by folder name; default: the unlocked."""
    for record, git_file in _worktrees(repository):
        is_affected = not record.with_name("locked").exists() if names is None else git_file.parent.name in names
        if is_affected and _may_exist_only_on_host(git_file):
            sys.exit(
                f'regent: nothing was changed, because the worktree "{git_file.parent}" may exist where this container cannot see it. '
                "Run this command on the host."
            )


def _replace_prefix(file: Path, old: str, new: str) -> None:
    """Replaces the start of a file atomically. A file that is missing or starts differently stays unchanged."""
    if os.path.isfile(file) and (content := os.fsdecode(file.read_bytes())).startswith(old):
        staged = file.with_name(f"{file.name}.regent-{os.getpid()}")
        try:
            shutil.copy2(file, staged)
            staged.write_bytes(os.fsencode(new + content.removeprefix(old)))
            staged.replace(file)
        finally:
            staged.unlink(missing_ok=True)


def _record_host_paths(repository: Path) -> None:
    paths = json.loads(Path(NOTEBOOK_DIR_DESCRIPTION).read_bytes())["paths"]
    if host_path := next((path for path in paths if os.path.realpath(path) == NOTEBOOK_DIR), None):
        for record, git_file in _worktrees(repository):
            _replace_prefix(record, f"{NOTEBOOK_DIR}/", f"{host_path}/")
            _replace_prefix(git_file, f"gitdir: {NOTEBOOK_DIR}/", f"gitdir: {host_path}/")


def main(arguments: list[str]) -> None:
    options, command = _split_options(arguments)
    try:
        match command:
            case ["worktree", "prune", *_] if repository := _repository_in_folder(options):
                _protect_invisible(repository)
            case ["worktree", "remove", *targets] if repository := _repository_in_folder(options):
                _protect_invisible(repository, {Path(target).name for target in targets})
            case ["worktree", "add" | "move" | "repair", *_] if repository := _repository_in_folder(options):
                status = subprocess.call([GIT, *arguments], close_fds=False)
                _record_host_paths(repository)
                sys.exit(status)
    except OSError as error:
        sys.exit(f"regent: cannot keep the worktrees valid on the host: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    os.execv(GIT, [GIT, *arguments])
