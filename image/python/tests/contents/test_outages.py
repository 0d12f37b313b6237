"""A share that is reconnecting fails one lookup and serves the next. The failure must not count as "no such file"."""

import errno
import itertools
import os
from contextlib import contextmanager
from unittest.mock import patch

import pytest
from tornado.web import HTTPError

from regent_jupyter.container import share
from regent_jupyter.contents.manager import AtomicContentsManager
from regent_jupyter.versions.errors import http_errors
from regent_jupyter.versions.files import is_unusable


async def checkpoint_once(manager):
    """Jupyter's handler does this at each save."""
    if not await manager.list_checkpoints("a.txt"):
        await manager.create_checkpoint("a.txt")


async def rename_to_taken_name(manager):
    with pytest.raises(HTTPError) as raised:
        await manager.rename("a.txt", "b.txt")
    if raised.value.status_code != 409:
        raise raised.value


# Each operation, by the existing file that it could replace.
OPERATIONS = {
    "untitled.txt": lambda manager: manager.new_untitled(type="file", ext=".txt"),
    "a-Copy1.txt": lambda manager: manager.copy("a.txt"),
    ".ipynb_checkpoints/a-checkpoint.txt": checkpoint_once,
    "b.txt": rename_to_taken_name,
}


@contextmanager
def failing_lookup(file, number, code):
    """Fails one lookup of the file, and lets the block fail after that. Yields the list of the file's lookups."""
    lookups = []

    def failing(real):
        def call(path, **options):
            if str(path) == str(file):
                lookups.append(path)
                if len(lookups) == number:
                    raise OSError(code, "injected")
            return real(path, **options)

        return call

    with patch("os.stat", failing(os.stat)), patch("os.lstat", failing(os.lstat)):
        try:
            yield lookups
        except Exception:
            if len(lookups) < number:
                raise


@pytest.fixture
def mount_point(tmp_path_factory, monkeypatch):
    """As it is while the share is unmounted."""
    folder = tmp_path_factory.mktemp("mount-point")
    monkeypatch.setattr(share, "SHARE", str(folder))
    folder.chmod(0)
    yield folder
    folder.chmod(0o700)


@pytest.mark.usefixtures("mount_point")
@pytest.mark.parametrize("code", [errno.ENOTCONN, errno.ESHUTDOWN, errno.EACCES])
@pytest.mark.parametrize("name", OPERATIONS)
async def test_a_failed_lookup_does_not_make_an_operation_replace_an_existing_file(notebooks, name, code):
    manager, file = AtomicContentsManager(root_dir=str(notebooks)), notebooks / name
    file.parent.mkdir(exist_ok=True)
    file.write_text("work")
    (notebooks / "a.txt").write_text("source")
    for number in itertools.count(1):
        with failing_lookup(file, number, code) as lookups:
            await OPERATIONS[name](manager)
        assert lookups
        assert file.read_text() == "work", number
        if len(lookups) < number:
            break


@pytest.mark.parametrize("path", ["a.txt", "folder/a.txt"])
async def test_a_file_is_not_reported_as_missing_while_the_share_is_unmounted(notebooks, path, monkeypatch):
    monkeypatch.setattr("regent_jupyter.contents.manager.HOME", str(notebooks / "../home"))
    manager = AtomicContentsManager(root_dir=str(notebooks))
    with pytest.raises(HTTPError) as missing:
        await manager.get(path)
    notebooks.rmdir()
    with pytest.raises(HTTPError) as unmounted:
        await manager.get(path)
    assert (missing.value.status_code, unmounted.value.status_code) == (404, 500)


@pytest.mark.parametrize(("mode", "status"), [(0, 500), (0o755, 403)])
def test_a_denied_access_is_an_outage_only_while_the_share_is_unmounted(notebooks, mount_point, mode, status):
    mount_point.chmod(mode)
    denied = OSError(errno.EACCES, "injected", str(notebooks / "a.txt"))
    for converting in (AtomicContentsManager(root_dir=str(notebooks)).perm_to_403(), http_errors("save")):
        with pytest.raises(HTTPError) as raised, converting:
            raise denied
        assert raised.value.status_code == status
    assert is_unusable(denied) == (status == 403)
