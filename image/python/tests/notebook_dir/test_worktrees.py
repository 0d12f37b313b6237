"""The wrapper of `git worktree` forgets only worktrees that are certainly deleted."""

import shutil
import subprocess
import sys

import pytest

WRAPPER = """import shutil, sys
from regent_jupyter.notebook_dir import worktrees
worktrees.GIT = shutil.which("git")
worktrees.NOTEBOOK_DIR = sys.argv[1]
worktrees.main(sys.argv[2:])"""


@pytest.mark.parametrize("command", ["prune", "remove tree", "remove --force {}"])
@pytest.mark.parametrize(("path", "is_kept"), [("folder/tree", False), ("tree", True), ("folder/mount-point/tree", True)])
def test_a_missing_worktree_is_kept_if_the_host_may_have_it(tmp_path, command, path, is_kept):
    folder = tmp_path / "folder"
    commit = "git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false commit --allow-empty -m first"
    subprocess.run(["sh", "-ec", f'git init "$0"; cd "$0"; {commit}; git worktree add "$1"', folder, tmp_path / path], check=True)
    shutil.rmtree(tmp_path / path)
    arguments = ["-C", folder, "worktree", *(word.format(tmp_path / path) for word in command.split())]
    result = subprocess.run([sys.executable, "-c", WRAPPER, folder, *arguments], capture_output=True, text=True, check=False)
    assert (folder / ".git/worktrees/tree").exists() == is_kept
    assert ("Run this command on the host" in result.stderr) == is_kept
