"""Replaces the token of a running Jupyter. Logins and connections made with the old token end; kernels and terminals keep running."""

import hmac
from typing import Any, override
from weakref import WeakSet

from jupyter_server.serverapp import ServerApp
from tornado.httpserver import HTTPServer
from tornado.iostream import IOStream

from regent_jupyter.container.settings import jupyter_config


class TrackingServer(HTTPServer):
    """Tornado's own list of connections omits those that became WebSockets."""

    @override
    def initialize(self, *args: Any, **kwargs: Any) -> None:
        super().initialize(*args, **kwargs)
        self._streams: WeakSet[IOStream] = WeakSet()

    @override
    def handle_stream(self, stream: IOStream, address: tuple[str, int]) -> None:
        self._streams.add(stream)
        super().handle_stream(stream, address)

    def disconnect_clients(self) -> None:
        for stream in list(self._streams):
            stream.close()


def bind_cookies_to_token(app: ServerApp) -> None:
    """The cookie secret itself never changes, because the signatures of trusted notebooks derive from it."""
    app.web_app.settings["cookie_secret"] = hmac.digest(app.cookie_secret, str(app.identity_provider.token).encode(), "sha256")


def reload_token(app: ServerApp, server: TrackingServer) -> bool:
    """Returns False, and keeps the current token, if the configuration holds none."""
    try:
        token = jupyter_config()["IdentityProvider"]["token"]
    except (OSError, ValueError, LookupError, TypeError):
        return False
    # An empty token would turn authentication off.
    if not isinstance(token, str) or not token:
        return False
    if token != app.identity_provider.token:
        settings = app.web_app.settings
        app.identity_provider.token = settings["token"] = settings["page_config_data"]["token"] = token
        bind_cookies_to_token(app)
        server.disconnect_clients()
        app.write_server_info_file()
        app.log.info("The token was rotated and all clients were disconnected")
    return True
