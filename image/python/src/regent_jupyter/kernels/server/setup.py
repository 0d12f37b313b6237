"""Wires this package into the Jupyter server."""

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, override

from jinja2 import BaseLoader, Environment
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.routing import PathMatches, Rule

from ..link import Json, connect_locally
from . import variables
from .connection import Connection
from .kernels import KernelsManager
from .registry import registry
from .sessions import SessionsManager
from .terminals import TerminalsManager, TerminalSocket

RETRY_S = 1
# Every page of a JupyterLab application has this, but no error page.
PAGE_MARK = '<script id="jupyter-config-data"'

CONFIG = {
    "ServerApp": {
        "kernel_manager_class": KernelsManager,
        "session_manager_class": SessionsManager,
        "kernel_websocket_connection_class": Connection,
    },
    "TerminalsExtensionApp": {"terminal_manager_class": TerminalsManager},
}


class ResumingLoader(BaseLoader):
    """Puts resume.js before JupyterLab's scripts, which keep the WebSocket class that they find."""

    def __init__(self, loader: BaseLoader) -> None:
        self._loader = loader

    @override
    def get_source(self, environment: Environment, template: str) -> tuple[str, str | None, Callable[[], bool] | None]:
        source, file, is_current = self._loader.get_source(environment, template)
        if PAGE_MARK in source:
            script = Path(__file__).with_name("resume.js").read_text()
            source = source.replace("<script", "<script>{% raw %}" + script + "{% endraw %}</script><script", 1)
        return source, file, is_current


def resume_in(pages: Any) -> None:
    """Takes the Jinja environment of a JupyterLab application."""
    pages.loader = ResumingLoader(pages.loader)


def install(app: ServerApp) -> None:
    """Call this before the first page is rendered."""
    settings = app.web_app.settings
    resume_in(settings["lab_jinja2_env"])
    kernels: Any = app.kernel_manager
    sessions: Any = app.session_manager
    terminals: TerminalsManager = settings["terminal_manager"]
    arguments = {"name": "jupyter_server_terminals", "term_manager": terminals}
    # `add_handlers` would put it after the extension's own handler.
    path = PathMatches(url_path_join(app.base_url, r"terminals/websocket/(\w+)"))
    app.web_app.default_router.rules.insert(0, Rule(path, TerminalSocket, arguments))

    def adopt(record: Json) -> None:
        try:
            for manager in (kernels, sessions) if record["kind"] == "kernel" else (terminals,):
                manager.adopt(record)
        except Exception:
            app.log.exception("Cannot reopen %s", record["id"])

    def refresh() -> None:
        kernels.refresh()
        terminals.refresh()

    variables.install(app)
    registry.on_adopt, registry.on_change = adopt, refresh


async def keep_spare_kernel() -> None:
    """The supervisor keeps one for as long as this link is open."""
    while True:
        with suppress(OSError), closing(await connect_locally()) as link:
            link.send({"purpose": "spare"})
            await link.receive()
        await asyncio.sleep(RETRY_S)
