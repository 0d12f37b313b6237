"""Wires this package into the Jupyter server."""

from typing import Any, override

from jupyter_server.base.handlers import AuthenticatedHandler
from jupyter_server.serverapp import ServerApp
from tornado.web import RequestHandler

from regent_jupyter.kernels.server.authorizer import HoldingAuthorizer
from regent_jupyter.upstream.patch import replace

from .guard import Guard
from .identity import GatewayIdentityProvider, login_of, needs_login
from .viewers import VisibleOutputsHandler

VIEWER_PERMISSIONS = {
    ("read", "api"),
    ("read", "contents"),
    ("execute", "events"),
    ("read", "jupyterlab:settings"),
    ("read", "jupyterlab:translations"),
    # The guard gives each user their own workspaces.
    ("read", "jupyterlab:workspaces"),
    ("write", "jupyterlab:workspaces"),
}
# image/extension/logins hides the commands of the other plugins.
EDITOR_PLUGINS = [
    "@jupyterlab/apputils-extension:announcements",
    "@jupyterlab/apputils-extension:running-sessions-status",
    "@jupyterlab/cell-toolbar-extension",
    "@jupyterlab/debugger-extension",
    "@jupyterlab/extensionmanager-extension",
    "@jupyterlab/launcher-extension",
    "@jupyterlab/notebook-extension:export",
    "@jupyterlab/notebook-extension:kernel-status",
    "@jupyterlab/running-extension",
    "@jupyterlab/workspaces-extension:sidebar",
]


class RoleAuthorizer(HoldingAuthorizer):
    """A second check behind the guard. It also answers /api/me, from which clients learn their permissions."""

    @override
    async def is_authorized(self, handler: Any, user: Any, action: str, resource: str) -> bool:
        if (login := login_of(handler.request)) and not login.is_editor:
            # Following kept outputs only reads, but is a POST.
            return (action, resource) in VIEWER_PERMISSIONS or isinstance(handler, VisibleOutputsHandler)
        return await super().is_authorized(handler, user, action, resource)


CONFIG = {"ServerApp": {"identity_provider_class": GatewayIdentityProvider, "authorizer_class": RoleAuthorizer}}


def _page_config(handler: RequestHandler, shared: dict[str, Any]) -> dict[str, Any]:
    if (login := login_of(handler.request)) is None:
        return shared
    config = shared | {"token": "", "regentUser": login.name, "regentRole": "editor" if login.is_editor else "viewer"}
    if login.is_editor:
        return config
    disabled = [*shared.get("disabledExtensions", []), *EDITOR_PLUGINS]
    return config | {"disabledExtensions": disabled, "notebookStartsKernel": False, "terminalsAvailable": False, "buildCheck": False}


def _token(handler: AuthenticatedHandler) -> str | None:
    """Jupyter's templates embed this, also in its error pages."""
    return None if needs_login(handler.request) else handler.identity_provider.token


def install(app: ServerApp) -> Guard:
    """Returns the router that the HTTP server must use instead of the application."""
    app.web_app.settings["page_config_hook"] = _page_config
    replace(AuthenticatedHandler, "token", property(_token))
    return Guard(app)
