"""Jupyter's API in a data folder, which it reaches through `Data folders` or through a link."""

import asyncio
import errno
import hmac
import json
import os
import threading

import pytest
from nbformat.v4 import new_notebook
from tornado.httpclient import HTTPClientError
from tornado.web import HTTPError

from regent_jupyter.container import data, stale_mount
from regent_jupyter.contents import atomic
from regent_jupyter.data import downloads, routing
from regent_jupyter.data.manager import DataContentsManager
from regent_jupyter.kernels.server.kernels import KernelsManager
from regent_jupyter.logins import identity
from regent_jupyter.logins.guard import Guard

PATHS = ["Data folders/srv/sets", "link"]


def report(problem=""):
    folder = {"given": "/srv/sets", "path": "/srv/sets", "submounts": ["/srv/sets/sub/disk"]}
    with open(f"{data.ROOT}/.folders.json", "w") as file:
        json.dump([{"folder": folder, "isMounted": True, "problem": problem}], file)


@pytest.fixture
def folder(tmp_path, monkeypatch, jp_serverapp, jp_root_dir):
    monkeypatch.setattr(data, "ROOT", str(tmp_path / "mounts"))
    (mount := tmp_path / "mounts/srv/sets").mkdir(parents=True)
    (mount / "a.csv").write_text("1,2")
    (jp_root_dir / "link").symlink_to(mount)
    report()
    routing.install(jp_serverapp)
    return mount


def names(model):
    return sorted(each["name"] for each in model["content"])


@pytest.mark.parametrize("path", PATHS)
async def test_files_are_changed_without_versions_or_leftovers(api, save, folder, jp_fetch, jp_root_dir, path):
    assert names(await api("GET", "contents")) == ["Data folders", "link"]
    assert names(await api("GET", "contents/Data folders")) == ["srv"]
    await save(f"{path}/a.csv", "3", 1)
    await save(f"{path}/a.csv", ",4", -1)
    await api("POST", f"contents/{path}", {"type": "notebook"})
    await api("PUT", f"contents/{path}/Untitled.ipynb", {"type": "notebook", "content": new_notebook()})
    await jp_fetch(f"api/contents/{path}/Untitled.ipynb", method="PATCH", body=json.dumps({"path": f"{path}/b.ipynb"}))
    await api("POST", "contents", {"copy_from": f"{path}/a.csv"})
    assert (await jp_fetch(f"files/{path}/a.csv")).body == (jp_root_dir / "a.csv").read_bytes() == b"3,4"
    assert (await jp_fetch(f"files/{path}/a.csv", method="HEAD")).headers["Content-Length"] == "3"
    assert await api("GET", f"contents/{path}/b.ipynb/checkpoints") == []
    assert await api("POST", "regent/versions/restorable", {"paths": [f"{path}/a.csv"]}) == {"isRestorable": False, "jobs": []}
    await api("DELETE", f"contents/{path}/a.csv")
    assert os.listdir(folder) == names(await api("GET", f"contents/{path}")) == ["b.ipynb"]
    assert (await api("GET", "regent/versions", path=""))["versions"] == []


async def test_a_download_serves_the_same_ranges_as_stock_jupyter(folder, jp_fetch, jp_root_dir, monkeypatch):
    async def download(path, wanted):
        response = await jp_fetch(f"files/{path}", headers={"Range": wanted}, raise_error=False)
        return response.code, response.body, response.headers.get("Content-Range"), response.headers.get("Accept-Ranges")

    monkeypatch.setattr(downloads, "PIECE_BYTES", 3)
    for content in ("0123456789", ""):
        for parent in (folder, jp_root_dir):
            (parent / "a.csv").write_text(content)
        for wanted in ("2-", "0-", "0-0", "1-7", "8-99", "-4", "-99", "-0", "10-", "5-2", "1-2,4-5", "-", "x", "9" * 5000 + "-"):
            assert await download("link/a.csv", f"bytes={wanted}") == await download("a.csv", f"bytes={wanted}"), wanted


async def test_a_download_resumes_only_while_the_file_is_unchanged(folder, jp_fetch):
    async def resume(condition):
        return await jp_fetch("files/link/a.csv", headers={"Range": "bytes=2-", condition: tag}, raise_error=False)

    tag = (await jp_fetch("files/link/a.csv")).headers["Etag"]
    assert (await resume("If-Range")).body == (await resume("If-Match")).body == b"2"
    (folder / "a.csv").write_text("3,4")
    assert (await resume("If-Range")).body == b"3,4"
    assert (await resume("If-Match")).code == 412


async def test_an_interrupted_write_in_place_leaves_the_previous_content(save, folder, monkeypatch):
    def tear(*_):
        (folder / "a.csv").write_text("torn")
        raise OSError(errno.ENOTCONN, "aborted")

    monkeypatch.setattr(atomic, "grant_exactly", lambda *_, **__: False)
    await save("link/a.csv", "first")
    assert os.listdir(folder) == ["a.csv"]
    monkeypatch.setattr(atomic, "_write_in_place", tear)
    with pytest.raises(HTTPClientError):
        await save("link/a.csv", "second")
    assert [copy.read_text() for copy in folder.glob("a.csv.before-save-*")] == ["first"]


async def test_no_deletion_descends_into_a_mount(api, folder):
    (folder / "sub/disk").mkdir(parents=True)
    for path in ("Data folders", "Data folders/srv", PATHS[0], "link/sub", "link/sub/disk"):
        with pytest.raises(HTTPClientError, match=r"40[34]"):
            await api("DELETE", f"contents/{path}")
    await api("DELETE", "contents/link")
    assert sorted(each.name for each in folder.rglob("*")) == ["a.csv", "disk", "sub"]


async def test_a_folder_of_the_user_keeps_its_name(api, folder, jp_root_dir):
    (jp_root_dir / "Data folders/mine").mkdir(parents=True)
    assert names(await api("GET", "contents")) == ["Data folders", "link"]
    assert names(await api("GET", "contents/Data folders")) == ["mine"]


async def test_a_viewer_sees_no_data_folder(folder, jp_serverapp, jp_fetch, http_server, monkeypatch):
    monkeypatch.setattr(identity, "identity_key", lambda: "key")
    http_server.request_callback = Guard(jp_serverapp)
    for role, status, listed in (("editor", 200, ["Data folders", "link"]), ("viewer", 403, [])):
        claim = f"ann {role} token"
        headers = {identity.HEADER: f"{claim} {hmac.digest(b'key', claim.encode(), 'sha256').hex()}"}
        assert names(json.loads((await jp_fetch("api/contents", headers=headers)).body)) == listed
        for url in ["api/contents/Data folders", *(f"{route}/{path}/a.csv" for route in ("api/contents", "files") for path in PATHS)]:
            assert (await jp_fetch(url, headers=headers, raise_error=False)).code == status, url


async def test_a_hung_folder_blocks_no_other_request(api, save, folder, monkeypatch):
    entered = threading.Event()
    released = threading.Event()
    monkeypatch.setattr(DataContentsManager, "_get_os_path", lambda *_: entered.set() or released.wait())
    try:
        hung = asyncio.ensure_future(api("GET", "contents/link/a.csv"))
        assert await asyncio.to_thread(entered.wait, 60)
        await save("other.txt", "saved")
        report("does not respond")
        with pytest.raises(HTTPClientError) as failure:
            await hung
        assert b"does not respond" in failure.value.response.body
        assert names(await api("GET", "contents")) == ["Data folders", "other.txt"]
    finally:
        released.set()


@pytest.mark.parametrize(("path", "is_stale"), [("/mnt/regent/share", True), ("/mnt/regent/data/srv/sets", False)])
def test_a_dead_data_mount_is_not_taken_for_the_share(monkeypatch, path, is_stale):
    def fail(_):
        raise OSError(errno.ENOTCONN, "dead")

    monkeypatch.setattr(stale_mount, "_last_paths", {mount.id: path for mount in stale_mount.mounts()})
    monkeypatch.setattr(os, "fstatvfs", fail)
    assert (stale_mount.stale_target("/proc/self/cwd", []) is not None) == is_stale


@pytest.mark.parametrize("path", PATHS)
async def test_a_kernel_is_refused_with_the_reason_while_its_folder_is_unavailable(folder, jp_root_dir, path):
    kernels = KernelsManager(root_dir=str(jp_root_dir))
    assert kernels.cwd_for_path(path) == str(folder)
    report("does not respond")
    with pytest.raises(HTTPError, match='"/srv/sets" does not respond'):
        await kernels.start_kernel(path=path)
