"""A Jupyter server in this process, with Regent's contents manager and the routes for versions."""

import json

import pytest

# As a plugin, this would create and clean up a server for every test of every folder.
from pytest_jupyter.jupyter_server import *  # noqa: F403
from support.served_kernels import links, sockets  # noqa: F401
from support.share import notebooks, volume  # noqa: F401

from regent_jupyter.versions import handlers
from regent_signatures import FolderSignatureStore


@pytest.fixture
def jp_root_dir(notebooks):  # noqa: F811
    return notebooks


@pytest.fixture
def jp_nbconvert_templates():
    """Skips the copy of the templates, which most tests do not need."""


@pytest.fixture
def jp_server_config(tmp_path):
    """The manager's settings are those of the image's jupyter_config.py."""
    return {
        "ServerApp": {
            "contents_manager_class": "regent_jupyter.outputs.contents.OutputsContentsManager",
            "jpserver_extensions": {"jupyter_server_terminals": False},
        },
        "FileContentsManager": {"delete_to_trash": False, "always_delete_dir": True},
        "NotebookNotary": {"store_factory": lambda: FolderSignatureStore(str(tmp_path / "signatures"))},
    }


@pytest.fixture
def api(jp_serverapp, jp_fetch):
    """Sends a request below /api and returns the JSON of the response. An error status raises HTTPClientError."""
    handlers.install(jp_serverapp)

    async def request(method, route, body=None, **query):
        options = {"body": json.dumps(body)} if method in ("PUT", "POST") else {}
        response = await jp_fetch("api", route, method=method, params=query, request_timeout=120, **options)
        return json.loads(response.body or "null")

    return request


@pytest.fixture
def save(api):
    return lambda path, text, chunk=None: api(
        "PUT", f"contents/{path}", {"type": "file", "format": "text", "content": text, "chunk": chunk}
    )
