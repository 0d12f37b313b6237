"""
Everything that a viewer may request. A rule names both the path and the exact handler, so neither another spelling of a path nor a route
that an extension puts in its place can pass. Earlier versions are closed: they may have been saved through a link that is gone.
"""

import asyncio
import json
import os
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple, override
from urllib.parse import unquote

from jupyter_server.base import handlers as base
from jupyter_server.services.api.handlers import APIStatusHandler, IdentityHandler
from jupyter_server.services.contents.handlers import CheckpointsHandler, ContentsHandler
from jupyter_server.services.events.handlers import SubscribeWebsocket
from jupyterlab_server.handlers import LabHandler
from jupyterlab_server.settings_handler import SettingsHandler
from jupyterlab_server.themes_handler import ThemesHandler
from jupyterlab_server.translations_handler import TranslationsHandler
from jupyterlab_server.workspaces_handler import WorkspacesHandler
from tornado.httputil import HTTPServerRequest
from tornado.web import Finish, RequestHandler, authenticated

from regent_jupyter.container import data
from regent_jupyter.container.visibility import is_visible
from regent_jupyter.outputs.handlers import OutputsHandler
from regent_jupyter.reports.handlers import ReportsHandler
from regent_jupyter.server.status import StatusHandler

MAX_BODY_BYTES = 1 << 20
# JupyterLab asks for these lists at its start. A real kernelspec may come from /shared/home, and hold secrets in its environment.
EMPTY_LISTS = {
    "api/kernels": [],
    "api/nbconvert": {},
    "api/sessions": [],
    "api/terminals": [],
    "lsp/status": {"version": 2, "sessions": {}, "specs": {}},
    "api/kernelspecs": {
        "default": "none",
        "kernelspecs": {"none": {"name": "none", "resources": {}, "spec": {"display_name": "No Kernel", "language": "", "argv": []}}},
    },
}
REFUSAL = "A viewer may not do this."

# While the share hangs, viewers must not use up the threads that the rest of Jupyter needs.
_threads = ThreadPoolExecutor(4)


class FixedHandler(base.APIHandler):
    @override
    def initialize(self, body: object) -> None:
        self._body = body

    @override
    @authenticated
    def get(self) -> None:
        self.finish(json.dumps(self._body))


class VisiblePathHandler(base.JupyterHandler):
    """Refuses a request for a path that viewers may not see. The check runs in a thread, so a slow share does not stop the server."""

    @override
    async def prepare(self, **options: Any) -> None:
        await super().prepare(**options)
        if not await asyncio.get_running_loop().run_in_executor(_threads, self.is_path_allowed, self.contents_manager.root_dir):
            self.set_status(403)
            raise Finish({"message": REFUSAL})

    def is_path_allowed(self, root: str) -> bool:
        (path,) = [*self.path_args, *self.path_kwargs.values()]
        return is_visible(root, path)


class VisibleCheckpointsHandler(VisiblePathHandler, CheckpointsHandler):
    """Lists the checkpoints of a visible file."""


class VisibleFileHandler(VisiblePathHandler, base.AuthenticatedFileHandler):
    """Downloads a visible file."""


class ReadOnlyContentsHandler(VisiblePathHandler, ContentsHandler):
    """JupyterLab neither saves nor checkpoints a file that is not writable."""

    @override
    def _finish_model(self, model: Any, location: bool = True) -> None:
        if model["type"] == "directory" and model.get("content"):
            model["content"] = [each for each in model["content"] if data.FIELD not in each]
        for each in [model, *((model.get("content") or []) if model["type"] == "directory" else [])]:
            each["writable"] = False
        super()._finish_model(model, location)


class VisibleOutputsHandler(VisiblePathHandler, OutputsHandler):
    @override
    def is_path_allowed(self, root: str) -> bool:
        path = self.get_json_body().get("path")
        return isinstance(path, str) and is_visible(root, path) and os.path.isfile(os.path.join(root, path.strip("/")))

    @override
    def get_json_body(self) -> dict[str, Any]:
        body = super().get_json_body()
        return body | {"elsewhere": False, "kernel": None} if isinstance(body, dict) else {}


class VisibleReportsHandler(ReportsHandler):
    has_account_link = True

    @override
    def may_read(self, path: str) -> bool:
        return is_visible(self.contents_manager.root_dir, path)


class StartHandler(base.RedirectWithParams):
    """Leads a viewer to the list of reports instead of JupyterLab."""

    @override
    def get(self) -> None:
        self.redirect(f"{self.settings['base_url']}reports")


class Rule(NamedTuple):
    methods: str
    # Matches the decoded path below the base URL.
    pattern: str
    handler: type[RequestHandler]
    # A route that names a file in the root folder needs a VisiblePathHandler here.
    substitute: type[RequestHandler] | None = None


# These cannot name a parent folder or an absolute path.
_NAME = r"[\w@-][\w@.~-]*"
_ASSET = rf"{_NAME}(/{_NAME})*"
RULES = (
    Rule("GET", "", base.RedirectWithParams, StartHandler),
    Rule("GET", "reports(/.*)?", ReportsHandler, VisibleReportsHandler),
    Rule("GET", "lab/", base.TrailingSlashHandler),
    Rule("GET", "(lab|doc)(/.*)?", LabHandler),
    Rule("GET HEAD", f"(static|lab/extensions)/{_ASSET}", base.FileFindHandler),
    Rule("GET", f"lab/api/themes/{_ASSET}", ThemesHandler),
    Rule("GET", f"lab/api/settings(/({_ASSET}:{_NAME})?)?", SettingsHandler),
    Rule("GET", r"lab/api/translations(/[\w-]*)?", TranslationsHandler),
    Rule("GET", r"lab/api/workspaces(/[\w-]*)?", WorkspacesHandler),
    # The viewer's own layout, under the few names that JupyterLab chooses itself.
    Rule("PUT", "lab/api/workspaces/(default|auto-[A-Za-z0-9])", WorkspacesHandler),
    Rule("GET", "api", base.APIVersionHandler),
    Rule("GET", "api/me", IdentityHandler),
    Rule("GET", "api/status", APIStatusHandler),
    Rule("GET", "api/events/subscribe", SubscribeWebsocket),
    Rule("GET", "api/contents.*/checkpoints", CheckpointsHandler, VisibleCheckpointsHandler),
    Rule("GET", "api/contents.*", ContentsHandler, ReadOnlyContentsHandler),
    Rule("GET HEAD", "files/.*", base.AuthenticatedFileHandler, VisibleFileHandler),
    Rule("GET", "api/regent/status", StatusHandler),
    Rule("POST", "api/regent/outputs/follow", OutputsHandler, VisibleOutputsHandler),
)


def handler_for(request: HTTPServerRequest, route: str, handler: object) -> type[RequestHandler] | None:
    """
    Returns the handler class for a viewer's request, or None to refuse it. `route` is the path below the base URL, and `handler` the class
    that Jupyter has chosen for it.
    """
    length = request.headers.get("Content-Length", "0")
    if "Transfer-Encoding" in request.headers or not length.isdecimal() or int(length) > MAX_BODY_BYTES:
        return None
    for rule in RULES:
        if rule.handler is handler and request.method in rule.methods.split() and re.fullmatch(rule.pattern, unquote(route), re.S):
            return rule.substitute or rule.handler
    return None
