"""
Deletions on another mount than the trash, such as `notebook-dir`. One rename hides the file or folder on its own disk, where it
counts as part of the trash until it has been copied there. The next server continues after a crash.

    transit/ID                     in the store: a link to FOLDER, relative to Jupyter's root
    FOLDER/.~deleted-ID/content    the deleted file or folder
    FOLDER/.~deleted-ID/copied     the same, once the trash has it and its removal has begun

`.~deleted-ID` is an empty git repository, because `git clean` and `git stash` skip those. FOLDER has the same name, and holds the
.gitignore that hides the repository. In a stored entry, FOLDER may be a folder of the user.
"""

import os
from contextlib import AbstractContextManager, suppress
from pathlib import Path

from regent_jupyter.contents.access import record
from regent_jupyter.contents.mounts import mount_of
from regent_jupyter.contents.tree_copy import TreeCopy
from regent_jupyter.contents.trees import remove_if_present, status_of


def _name_of(deletion_id: int) -> str:
    return f".~deleted-{deletion_id}"


class Transit:
    def __init__(self, folder: str, root: str) -> None:
        self.folder = folder
        self._root = root
        self.copies: dict[int, TreeCopy] = {}

    def prepare(self, deletion_id: int, path: str) -> str:
        """
        Creates a hidden folder on the mount of `path`, and returns the name in it to which the caller moves `path`. The folder is as
        near to the root as possible, because the folders between may be renamed.
        """
        parents = [os.path.realpath(Path(self._root, each), strict=True) for each in reversed(Path(path).parents)]
        mounts = {each: mount_of(each, os.stat(each).st_dev) for each in parents}
        folder = next((each for each in parents if mounts[each] == mounts[parents[-1]] and os.access(each, os.W_OK)), parents[-1])
        os.makedirs(self.folder, mode=0o700, exist_ok=True)
        outer = os.path.join(folder, _name_of(deletion_id))
        os.symlink(os.path.relpath(outer, os.path.realpath(self._root, strict=True)), f"{self.folder}/{deletion_id}")
        os.mkdir(outer, 0o700)
        Path(outer, ".gitignore").write_text("*\n")
        hidden = self._hidden(deletion_id)
        for name in ("objects", "refs"):
            os.makedirs(f"{hidden}/.git/{name}")
        Path(hidden, ".git/HEAD").write_text("ref: refs/heads/main\n")
        return f"{hidden}/content"

    def location(self, deletion_id: int) -> str | None:
        """Returns the path of a deletion in transit, or None if it is not in transit."""
        with suppress(FileNotFoundError):
            return content if status_of(content := f"{self._hidden(deletion_id)}/content") else None

    def advance(self, deletion_id: int, target: str, lock: AbstractContextManager[object]) -> bool:
        """Copies a deletion to `target`, and removes the original. Returns False if a program has written there meanwhile."""
        content, copied = (f"{self._hidden(deletion_id)}/{name}" for name in ("content", "copied"))
        copy = self.copies.setdefault(deletion_id, TreeCopy(target, record))
        if status_of(content):
            copy.update(content)
            with lock:
                if not copy.is_current(content):
                    return False
                os.rename(content, copied)
        elif status_of(copied):
            copy.update(copied)
        copy.remove_originals(copied)
        return not status_of(copied)

    def end(self, deletion_id: int) -> None:
        hidden = Path(self._hidden(deletion_id))
        remove_if_present(str(hidden.parent if hidden.parent.name == hidden.name else hidden))
        os.unlink(f"{self.folder}/{deletion_id}")
        self.copies.pop(deletion_id, None)

    def _hidden(self, deletion_id: int) -> str:
        return os.path.join(self._root, os.readlink(f"{self.folder}/{deletion_id}"), _name_of(deletion_id))
