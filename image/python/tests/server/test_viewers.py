"""The paths that a viewer may read."""

import hmac
import json
import threading

import pytest

from regent_jupyter.logins import identity, viewers
from regent_jupyter.logins.guard import Guard
from regent_jupyter.outputs import handlers

CLAIM = "ann viewer token"
ROUTES = ["api/contents/{}", "api/contents/{}/checkpoints", "files/{}"]


@pytest.fixture
def status_of(jp_serverapp, jp_fetch, http_server, jp_root_dir, monkeypatch):
    """Requests a path as a viewer, and returns the status."""
    monkeypatch.setattr(identity, "identity_key", lambda: "key")
    handlers.install(jp_serverapp)
    http_server.request_callback = Guard(jp_serverapp)
    for name in ("open.txt", ".hidden.txt"):
        (jp_root_dir / name).write_text("text")
    (jp_root_dir / "link.txt").symlink_to(".hidden.txt")

    async def request(route, path):
        headers = {identity.HEADER: f"{CLAIM} {hmac.digest(b'key', CLAIM.encode(), 'sha256').hex()}"}
        options = {} if "{}" in route else {"method": "POST", "body": json.dumps({"path": path, "cursors": {}})}
        return (await jp_fetch(route.format(path), headers=headers, raise_error=False, **options)).code

    return request


@pytest.mark.parametrize("route", ROUTES)
async def test_a_viewer_reads_a_visible_file(status_of, route):
    assert await status_of(route, "open.txt") == 200


@pytest.mark.parametrize("route", ROUTES)
async def test_no_spelling_of_a_path_reaches_a_hidden_file(status_of, route):
    for path in (".hidden.txt", "sub/../link.txt", "../open.txt", "link.txt\0"):
        assert await status_of(route, path) == 403, path


async def test_a_viewer_follows_only_the_outputs_of_the_visible_file(status_of, monkeypatch):
    bodies = []
    monkeypatch.setattr(handlers.OutputsHandler, "post", lambda handler, _: bodies.append(handler.get_json_body()))
    assert await status_of("api/regent/outputs/follow", "open.txt") == 200
    assert bodies == [{"path": "open.txt", "cursors": {}, "elsewhere": False, "kernel": None}]


@pytest.mark.parametrize("route", [*ROUTES, "api/regent/outputs/follow"])
async def test_a_link_to_a_hidden_file_is_refused_without_blocking_the_event_loop(status_of, route, monkeypatch):
    threads = []
    is_visible = viewers.is_visible
    monkeypatch.setattr(viewers, "is_visible", lambda *paths: threads.append(threading.current_thread()) or is_visible(*paths))
    assert await status_of(route, "link.txt") == 403
    assert len(threads) == 1
    assert threading.current_thread() not in threads
