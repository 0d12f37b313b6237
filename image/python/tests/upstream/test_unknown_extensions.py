"""An unknown version of a server extension loses its adaptation, with a warning. Jupyter must still begin to serve."""

import asyncio
import json
import logging
import sys
from contextlib import chdir
from types import ModuleType, SimpleNamespace
from unittest.mock import Mock

import pytest
from jupyter_server.base.handlers import APIHandler
from tornado.httputil import HTTPServerRequest, RequestStartLine
from tornado.web import Application

from regent_jupyter.server import compat

USAGE_CONFIG = SimpleNamespace(mem_warning_threshold=0.1, cpu_warning_threshold=0.1)


@pytest.fixture
def app():
    return SimpleNamespace(base_url="/", log=logging.getLogger(__name__), web_app=Application(contents_manager=object()))


@pytest.fixture
def load(monkeypatch):
    def load(name, **members):
        monkeypatch.setitem(sys.modules, name, module := ModuleType(name))
        vars(module).update(members)
        return module

    return load


def test_without_extensions_there_is_no_warning(app, caplog):
    compat.install(app)
    assert caplog.messages == []


def test_a_known_nbdime_is_patched(app, load, caplog):
    module = load("nbdime.gitfiles", pushd=None)
    compat.install(app)
    assert (module.pushd, caplog.messages) == (chdir, [])


def test_a_renamed_function_of_nbdime_is_not_created(app, load, caplog):
    module = load("nbdime.gitfiles")
    compat.install(app)
    assert not hasattr(module, "pushd")
    assert caplog.messages == ["Cannot adapt this version of nbdime: nbdime.gitfiles has no pushd"]


def test_an_unknown_manager_of_jupytext_is_reported(app, caplog):
    app.web_app.settings["contents_manager"] = type("Manager", (), {"__module__": "jupytext.async_contentsmanager"})()
    compat.install(app)
    assert caplog.messages == ["Cannot adapt this version of jupytext: Manager has no paired_notebooks"]


@pytest.mark.parametrize("members", [{}, {"ApiHandler": lambda: None}], ids=["renamed", "no class"])
def test_an_unknown_handler_of_resource_usage_keeps_its_route(members, app, load, caplog):
    load("jupyter_resource_usage.api", **members)
    app.web_app.settings["jupyter_resource_usage_display_config"] = USAGE_CONFIG
    rules = list(app.web_app.default_router.rules)
    compat.install(app)
    assert app.web_app.default_router.rules == rules
    [message] = caplog.messages
    assert message.startswith("Cannot adapt this version of jupyter-resource-usage")


def test_metrics_of_an_unknown_format_are_sent_unchanged(app, load, caplog):
    written = []

    class ApiHandler(APIHandler):
        current_user = "user"

        async def get(self):
            self.write(json.dumps({"memory": 1}))

        def write(self, chunk):
            written.append(chunk)

        def set_default_headers(self):
            pass

    load("jupyter_resource_usage.api", ApiHandler=ApiHandler)
    app.web_app.settings["jupyter_resource_usage_display_config"] = USAGE_CONFIG
    compat.install(app)
    for _ in range(2):
        request = HTTPServerRequest(start_line=RequestStartLine("GET", "/", "HTTP/1.0"), connection=Mock())
        asyncio.run(app.web_app.default_router.rules[0].target(app.web_app, request).get())
    assert written == ['{"memory": 1}'] * 2
    assert caplog.messages == ["Cannot add the kernels' usage in this version of jupyter-resource-usage: KeyError('limits')"]
