"""The routes under api/regent/versions, checked on the disk."""

import pytest
from tornado.httpclient import HTTPClientError

from regent_jupyter.jobs import files
from regent_jupyter.versions.manager import VersionedContentsManager


async def test_a_version_is_listed_compared_and_restored_and_the_replaced_content_is_kept(api, save, notebooks):
    for text in ("one\n", "two\n"):
        await save("a.txt", text)
    [version] = (await api("GET", "regent/versions", path="a.txt"))["versions"]
    assert (await api("GET", "regent/versions/diff", path="a.txt", id=version["id"]))["diff"].endswith("\n-one\n+two")

    assert await api("POST", "regent/versions/restore", path="a.txt", id=version["id"]) == {"path": "a.txt", "replacedCopy": None}
    assert (notebooks / "a.txt").read_bytes() == b"one\n"

    newest = (await api("GET", "regent/versions", path="a.txt"))["versions"][0]
    await api("POST", "regent/versions/restore", path="a.txt", id=newest["id"], to="b.txt")
    assert (notebooks / "b.txt").read_bytes() == b"two\n"


async def test_a_restore_can_refuse_to_replace_a_new_file_of_that_name(api, save, notebooks):
    await save("a.txt", "old")
    await api("DELETE", "contents/a.txt")
    await save("a.txt", "new")
    [deleted] = (await api("GET", "regent/versions", path=""))["versions"]
    with pytest.raises(HTTPClientError, match="409"):
        await api("POST", "regent/versions/restore", path="a.txt", id=deleted["id"], replace="0")
    await api("POST", "regent/versions/restore", path="a.txt", id=deleted["id"], replace="0", to="b.txt")
    assert [(notebooks / name).read_text() for name in ("a.txt", "b.txt")] == ["new", "old"]


async def test_a_deletion_is_preceded_by_the_names_of_the_jobs_that_would_lose_their_notebook(api, notebooks, monkeypatch):
    jobs = [{"name": name, "notebook": path} for name, path in (("file", "a.ipynb"), ("below", "b/n.ipynb"), ("other", "bb/n.ipynb"))]
    monkeypatch.setattr(files, "read_ledger", lambda: {"jobs": jobs})
    (notebooks / "a.ipynb").touch()
    (notebooks / "b").mkdir()
    assert (await api("POST", "regent/versions/restorable", {"paths": ["a.ipynb", "b"]}))["jobs"] == ["file", "below"]


async def test_a_deleted_file_is_listed_in_its_folder_and_returns_with_its_bytes(api, notebooks):
    (file := notebooks / "a.bin").write_bytes(bytes(range(256)))
    await api("DELETE", "contents/a.bin")
    assert not file.exists()

    [deleted] = (await api("GET", "regent/versions", path=""))["versions"]
    assert (deleted["path"], deleted["kind"], deleted["bytes"]) == ("a.bin", "deleted", 256)
    await api("POST", "regent/versions/restore", path="a.bin", id=deleted["id"])
    assert file.read_bytes() == bytes(range(256))
    assert (await api("GET", "regent/versions", path=""))["versions"] == []


# Without a kernel supervisor, the manager of kept outputs cannot finish a purge.
@pytest.mark.parametrize("jp_server_config", [{"ServerApp": {"contents_manager_class": VersionedContentsManager}}])
@pytest.mark.parametrize("purged", ["d", "d/key", "link", "folder-link/key"])
async def test_a_purge_removes_the_versions_of_a_file_under_all_of_its_names(api, save, notebooks, purged):
    (notebooks / "d").mkdir()
    await save("d/key", "secret")
    (notebooks / "link").symlink_to("d/key")
    (notebooks / "folder-link").symlink_to("d")
    names = ["d/key", "link", "folder-link/key", "d2"]
    for name in names:
        for text in (f"secret in {name}", "clean"):
            await save(name, text)
    await api("DELETE", "regent/versions", path=purged)
    assert [name for name in names if (await api("GET", "regent/versions", path=name))["versions"]] == ["d2"]
    assert (notebooks / "link").read_text() == "clean"


@pytest.mark.parametrize("jp_server_config", [{"ServerApp": {"contents_manager_class": VersionedContentsManager}}])
async def test_a_purge_of_a_link_to_a_folder_keeps_the_history_of_that_folder(api, save, notebooks):
    (notebooks / "d").mkdir()
    (notebooks / "d/up").symlink_to("..")
    for text in ("draft", "final"):
        await save("thesis", text)
    await api("DELETE", "regent/versions", path="d/up")
    assert (await api("GET", "regent/versions", path="thesis"))["versions"]


@pytest.mark.parametrize("jp_server_config", [{"ServerApp": {"contents_manager_class": VersionedContentsManager}}])
async def test_a_purge_removes_a_file_that_was_deleted_through_a_link(api, save, notebooks):
    (notebooks / "d").mkdir()
    (notebooks / "link").symlink_to("d")
    await save("link/key", "secret")
    await api("DELETE", "contents/link/key")
    assert (await api("GET", "regent/versions", path="link/key"))["versions"]
    await api("DELETE", "regent/versions", path="d")
    assert (await api("GET", "regent/versions", path="link/key"))["versions"] == []
