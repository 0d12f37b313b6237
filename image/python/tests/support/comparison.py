"""
Applies an operation to Regent's contents manager, and to jupyter_server's own on a clone of the folder, and checks the outcome.
`differs_by_design` and `_check_like_stock` have the differences that image/README.md lists.
"""

import asyncio
import base64
import errno
import logging
import os
import secrets
import stat
import subprocess
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple

import pytest
from jupyter_server.services.contents.largefilemanager import AsyncLargeFileManager
from support.file_trees import ME, TEAM, describe, who_may_use
from support.permissions import privileged, unprivileged
from support.share import new_notary, other_file_system, redirect_state
from support.steps import Killed, at_each_step
from support.versions import Manager, set_limit
from tornado.web import HTTPError

from regent_jupyter.contents import staging

# The limits are scaled down: the largest file in the history, and the largest that is not streamed.
MAX_KEPT, MAX_SMALL = 300, 200


class Operation(NamedTuple):
    kind: str
    path: str
    run: Callable
    # The new name, for a rename.
    target: str | None = None
    # For a restore under another name, the file whose restrictions also apply.
    original: str | None = None
    # For a restore, whether the version's file was restricted when it was deleted.
    was_restricted: bool = False


class Fault(NamedTuple):
    # "error" fails one step, and "crash" all from there on. With "writer", another program changes the file or adds one to the folder.
    kind: str
    step: int


def _file_model(content, **more):
    return {"type": "file", "format": "base64", "content": base64.b64encode(content).decode(), **more}


def save(path, content):
    notebook = {"cells": [], "metadata": {"title": content.decode()}, "nbformat": 4, "nbformat_minor": 5}
    model = {"type": "notebook", "content": notebook} if path.endswith(".ipynb") else _file_model(content)
    return Operation("save", path, lambda manager: manager.save(dict(model), path))


def upload(path, content):
    async def run(manager):
        for chunk, part in ((1, content[:3]), (2, content[3:5]), (-1, content[5:])):
            await manager.save(_file_model(part, chunk=chunk), path)

    return Operation("upload", path, run)


def copy(path, folder):
    return Operation("copy", path, lambda manager: manager.copy(path, folder))


def rename(path, target):
    return Operation("rename", path, lambda manager: manager.rename(path, target), target)


def delete(path):
    return Operation("delete", path, lambda manager: manager.delete(path))


def files_in(tree):
    return {path: entry.content for path, entry in tree.items() if isinstance(entry.content, bytes)}


class Comparison(ExitStack):
    """The working directory is the root of Regent's manager. With `is_notebook_dir`, that is on another file system than the history."""

    def __init__(self, is_notebook_dir):
        super().__init__()
        share = Path(self.enter_context(tempfile.TemporaryDirectory()))
        disk = Path(self.enter_context(tempfile.TemporaryDirectory(dir=other_file_system(share)))) if is_notebook_dir else share
        self._patch = self.enter_context(pytest.MonkeyPatch.context())
        redirect_state(self._patch, share, share / "settings")
        self._patch.setattr("regent_jupyter.versions.retention.MAX_FILE_BYTES", MAX_KEPT)
        self._patch.setattr("regent_jupyter.contents.stream.SMALL_BYTES", MAX_SMALL)
        self._patch.setattr("regent_jupyter.contents.stream.PIECE_BYTES", MAX_SMALL - 1)
        # No fault here discards unsynced data, and waiting for the disk would take most of the time.
        self._patch.setattr(os, "fsync", lambda _: None)
        # Jupyter keeps the checkpoints of a read-only folder there.
        self._patch.setattr(tempfile, "tempdir", str(share))
        self.callback(logging.disable, logging.NOTSET)
        logging.disable()
        set_limit(1024)
        self.root = disk / "ours"
        self._clone = disk / "stock"
        self.root.mkdir()
        self._clone.mkdir()
        self._patch.chdir(self.root)
        self.enter_context(unprivileged([TEAM]))
        self.wait = self.enter_context(asyncio.Runner()).run
        # Building a manager's own logger takes longer than most operations.
        self.ours = Manager(event_logger=_events())
        options = {"notary": new_notary(self._clone), "delete_to_trash": False, "always_delete_dir": True, "event_logger": _events()}
        self._stock = AsyncLargeFileManager(root_dir=str(self._clone), **options)
        self._count = 0
        # Who could use each content, at any time.
        self._access = {}
        self._paths = set()
        # The contents that the other program wrote or overwrote during an operation. Their access was not observed.
        self._foreign = set()

    def new_content(self, size=20):
        self._count += 1
        return (b"%d." % self._count * size)[:size]

    def versions(self, path):
        with suppress(HTTPError):
            return self.wait(self.ours.list_versions(path))
        return []

    def restore(self, version, target, fault=None):
        with privileged():
            content = self.ours.history.read(version) if version.type == "file" else None
        is_free = not os.path.lexists(target) and os.access(os.path.join(self.root, os.path.dirname(target), ""), os.W_OK)
        is_writable = content is not None and target == version.path and os.path.isfile(target) and os.access(target, os.R_OK | os.W_OK)
        # A deletion that was moved to the trash may be one that this user cannot read.
        must_succeed = version.blob and (is_free or is_writable) and not fault
        with privileged():
            exists = os.path.exists(version.path)
            is_restricted = exists and not os.stat(version.path).st_mode & stat.S_IROTH
        operation = Operation("restore", target, lambda ours: ours.restore_version(version.path, str(version.id), target))
        has_original = is_restricted and version.blob and not version.deletion
        if version.blob and (version.deletion or not exists):
            last = max((each for each in self.versions(version.path) if each.deletion == version.deletion), default=version)
            operation = operation._replace(was_restricted=not last.mode & stat.S_IROTH)
        status, steps = self.apply(operation._replace(original=version.path if has_original else None), fault)
        assert not (must_succeed and status), f"the restore was refused with {status}"
        if status is None and content is not None:
            with privileged():
                assert Path(target).read_bytes() in (content, *self._foreign)
        return status, steps

    def observe(self):
        tree = describe(self.root)
        self._paths.update(path for path in tree if "/." not in f"/{path}")
        for path, content in files_in(tree).items():
            self._access.setdefault(content, []).append(who_may_use(path))
        return _without_checkpoints(tree)

    def apply(self, operation, fault=None):
        """Returns the status, or None for a success, and the number of steps."""
        before = self.observe()
        self._paths.add(operation.path)
        is_compared = not (fault or operation.kind == "restore" or self.differs_by_design(operation, before))
        expected = self._on_stock(operation) if is_compared else None
        links = self._other_names(operation.path, before)
        required = files_in(before)
        with at_each_step(self._injector(fault, operation, required)) as steps:
            status = self._status(self.ours, operation)
        if fault and fault.kind == "crash":
            self.ours = Manager(event_logger=_events())
        if fault:
            self._patch.setattr(staging, "_OWN_PREFIX", f".~save-{secrets.token_hex(6)}-")
            staging._recorded_folders.clear()
            # An interrupted upload keeps its staged file until it expires.
            self._patch.setattr(staging, "UPLOAD_EXPIRY_S", 0)
            staging._sweep()
            self.ours.maintain()
        after = _without_checkpoints(describe(self.root))
        self._check_nothing_lost(operation, required, after, may_be_replaced=status is None or fault is not None)
        assert [path for path in after if "/." in f"/{path}"] == [], "a temporary name is left"
        if status and not fault:
            assert after == before, f"an operation that was refused with {status} has changed something"
        if is_compared:
            self._check_like_stock(operation, status, expected, after, links)
        if operation.kind in ("save", "upload", "restore"):
            self._check_access(operation, before, after)
        self.observe()
        return status, len(steps)

    def differs_by_design(self, operation, tree):
        if operation.kind == "rename":
            # Jupyter replaces a broken link, and lets a link replace its own target.
            return operation.target in tree and operation.target != operation.path
        if operation.kind == "delete":
            # Regent deletes any link itself, and the user's read-only subfolders. It refuses what is read-only or cannot be copied.
            below = [path for path in tree if f"{path}/".startswith(f"{operation.path}/")]
            is_protected = not all(os.access(path, os.R_OK | os.W_OK) for path in below if not os.path.islink(path))
            return is_protected or os.path.islink(operation.path) or any(tree[path].mode.endswith("t") for path in below)
        # The copy of a restricted file is restricted too.
        if operation.kind == "copy" and os.path.isfile(operation.path) and not os.stat(operation.path).st_mode & stat.S_IROTH:
            return True
        # A large notebook is copied byte by byte, also if it is invalid.
        is_large = os.path.isfile(operation.path) and os.path.getsize(operation.path) > MAX_SMALL
        return operation.kind == "copy" and operation.path.endswith(".ipynb") and is_large

    def check_listing(self, folder):
        listings = []

        async def list_folder(manager):
            fields = ("name", "path", "type", "size", "writable", "mimetype")
            listings.append(sorted([model[name] for name in fields] for model in (await manager.get(folder))["content"]))

        operation = Operation("list", folder, list_folder)
        assert (self._on_stock(operation) is None) == (self._status(self.ours, operation) is None)
        assert listings[:1] == listings[1:]

    def _on_stock(self, operation):
        with privileged():
            subprocess.run(["sh", "-ec", 'chmod -R u+rwx "$1"; rm -r "$1"; cp -a "$0" "$1"', self.root, self._clone], check=True)
        return self._status(self._stock, operation)

    def _status(self, manager, operation):
        try:
            self.wait(operation.run(manager))
        except (HTTPError, OSError, Killed) as error:
            status = getattr(error, "status_code", 500)
            is_denied = isinstance(error.__cause__ or error, PermissionError)
            assert not (manager is self.ours and is_denied and status == 500), "a denied permission is a 500"
            return status
        return None

    def _other_names(self, path, tree):
        """Returns the hard links to the file that `path` leads to."""
        with privileged():
            same = [each for each in files_in(tree) if os.path.exists(path) and os.path.samefile(each, path)]
            return [each for each in same if os.path.realpath(each) != os.path.realpath(path)]

    def _injector(self, fault, operation, required):
        """The writer adds its content to `required`. It opens the folder beforehand, like a process that works there."""
        folder = None
        with privileged(), suppress(OSError):
            folder = os.open(operation.path, os.O_DIRECTORY | os.O_NOFOLLOW)
            self.callback(os.close, folder)

        def inject(number, name, args):
            if fault and fault.kind == "crash" and number >= fault.step:
                raise Killed
            if fault == ("error", number):
                raise OSError(errno.EMFILE, "injected")
            # No program can notice a write between its last check and the call that replaces or removes the file.
            if fault == ("writer", number) and not _destroys(name, args, operation.path):
                is_in_folder = folder is not None and operation.kind in ("delete", "rename")
                name, where = (f"late-{self._count}", folder) if is_in_folder else (operation.path, None)
                with suppress(OSError), open(os.open(name, os.O_RDWR | os.O_CREAT, 0o644, dir_fd=where), "r+b") as file:
                    overwritten = file.read()
                    file.seek(0)
                    file.write(content := self.new_content(32 if len(overwritten) == 31 else 31))
                    file.truncate()
                    for path in [path for path in required if required[path] == overwritten]:
                        del required[path]
                    self._foreign.add(overwritten)
                    path = f"{operation.path}/{name}" if is_in_folder else name
                    self._paths.add(path)
                    # The deletion of a file that was too large is final.
                    if not (operation.kind == "delete" and len(overwritten) > MAX_KEPT):
                        required[path] = content
                    self._foreign.add(content)

        return inject

    def _check_nothing_lost(self, operation, required, after, may_be_replaced):
        missing = {path: content for path, content in required.items() if content not in files_in(after).values()}
        if may_be_replaced and operation.kind in ("save", "upload", "delete"):
            missing = {path: content for path, content in missing.items() if len(content) <= MAX_KEPT}
        if missing:
            with privileged():
                history = self.ours.history
                kept = {history.read(each) for path in self._paths for each in history.versions(path, False) if each.type == "file"}
            lost = {path: len(content) for path, content in missing.items() if content not in kept}
            assert not lost, f"{operation.kind} has lost the content of {lost}"

    def _check_like_stock(self, operation, status, expected, after, links):
        assert (status is None) == (expected is None), f"Regent answers {status}, and Jupyter {expected}"
        assert status != 500 or expected == 500, f"Jupyter answers {expected}"
        if status is None:
            # Other hard links to a saved file may keep the old content.
            ignored = dict.fromkeys(links if operation.kind in ("save", "upload") else ())
            assert after | ignored == _without_checkpoints(describe(self._clone)) | ignored

    def _check_access(self, operation, before, after):
        for path in before.keys() & after.keys():
            assert after[path][1:] == before[path][1:], f"the access to {path} has changed"
        for path, content in files_in(after).items():
            if path not in before and (operation.kind == "restore" or "-before-" in path) and content not in self._foreign:
                is_private_copy = "-before-" in path and after[path].mode == "-rw-------"
                if (operation.original or operation.was_restricted) and "-before-" not in path:
                    allowed = os.stat(operation.original).st_mode if operation.original else ~stat.S_IROTH
                    assert not os.stat(path).st_mode & 0o077 & ~allowed, f"{path} is more open than its file"
                    assert ME != 0 or any(who_may_use(path) <= each for each in self._access[content]), f"{path} has gained access"
                else:
                    assert is_private_copy or who_may_use(path) in self._access[content], f"{path} has returned with other access"


def _destroys(name, args, path):
    """Whether the call overwrites the file at `path`, or takes its name."""
    with suppress(OSError, KeyError):
        status = os.stat(args[{"replace": 1, "unlink": 0, "write": 0, "ftruncate": 0}[name]])
        return stat.S_ISREG(status.st_mode) and os.path.samestat(status, os.stat(path))
    return False


def _without_checkpoints(tree):
    """Regent keeps checkpoints in the history."""
    return {path: entry for path, entry in tree.items() if ".ipynb_checkpoints" not in path}


@cache
def _events():
    return Manager().event_logger
