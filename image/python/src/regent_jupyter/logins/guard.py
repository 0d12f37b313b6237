"""Applies the roles before a handler exists. Many handlers never ask the authorizer, and an extension's may not even ask for the user."""

from typing import Any, override

from jupyter_server.base.handlers import APIVersionHandler
from jupyter_server.serverapp import ServerApp
from jupyterlab_server.workspaces_handler import WorkspacesHandler
from tornado.httputil import HTTPMessageDelegate, HTTPServerRequest
from tornado.routing import Router
from tornado.web import RequestHandler, stream_request_body

from . import viewers
from .identity import login_of, needs_login


@stream_request_body
class Refusal(RequestHandler):
    """It answers before the body is read."""

    @override
    def initialize(self, message: str) -> None:
        self._message = message

    @override
    def check_xsrf_cookie(self) -> None:
        """Skips the check, because this handler changes nothing."""

    @override
    def prepare(self) -> None:
        self.set_status(403)
        # Tornado closes the connection after a response from `prepare`, but does not announce that.
        self.set_header("Connection", "close")
        self.finish({"message": self._message})

    @override
    def data_received(self, chunk: bytes) -> None:
        """Discards the request's body."""


class Guard(Router):
    def __init__(self, app: ServerApp) -> None:
        self._app = app

    @override
    def find_handler(self, request: HTTPServerRequest, **kwargs: Any) -> HTTPMessageDelegate | None:
        application = self._app.web_app
        found: Any = application.find_handler(request, **kwargs)
        if not needs_login(request):
            return found
        login, handler = login_of(request), getattr(found, "handler_class", None)
        if login is None:
            message = "This cluster has logins, but the gateway has named no user. Start every gateway with the setting logins."
            return found if handler is APIVersionHandler else application.get_handler_delegate(request, Refusal, {"message": message})
        if not login.is_editor:
            route = request.path.removeprefix(self._app.base_url)
            if request.method == "GET" and route in viewers.EMPTY_LISTS:
                return application.get_handler_delegate(request, viewers.FixedHandler, {"body": viewers.EMPTY_LISTS[route]})
            if (handler := viewers.handler_for(request, route, handler)) is None:
                return application.get_handler_delegate(request, Refusal, {"message": viewers.REFUSAL})
        elif handler is not WorkspacesHandler:
            return found
        options = found.handler_kwargs
        if handler is WorkspacesHandler:
            shared = options["manager"]
            options = options | {"manager": type(shared)(str(shared.workspaces_dir / "users" / login.name))}
        return application.get_handler_delegate(request, handler, options, found.path_args, found.path_kwargs)
