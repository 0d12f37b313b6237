"""Reads the user from the header that a gateway adds (src/gateway/logins/gate.ts)."""

import hmac
from typing import Any, NamedTuple, override
from weakref import WeakKeyDictionary

from jupyter_server.auth.identity import PasswordIdentityProvider, User
from tornado.httputil import HTTPServerRequest
from tornado.web import RequestHandler

from regent_jupyter.container.author import author
from regent_jupyter.container.settings import identity_key

HEADER = "X-Forwarded-Regent-Identity"


class Login(NamedTuple):
    name: str
    is_editor: bool
    has_token: bool


_keys: WeakKeyDictionary[HTTPServerRequest, str] = WeakKeyDictionary()


def _key_for(request: HTTPServerRequest) -> str:
    """The file is read once for each request, because the daemon can turn logins on or off in a running container."""
    if request not in _keys:
        _keys[request] = identity_key()
    return _keys[request]


def needs_login(request: HTTPServerRequest) -> bool:
    """
    Whether the token and Jupyter's cookie are ignored. Every gateway adds X-Forwarded-For, so one that lacks the setting admits nobody.
    The daemon and the programs in the containers connect directly, and keep using the token.
    """
    return HEADER in request.headers or ("X-Forwarded-For" in request.headers and _key_for(request) != "")


def login_of(request: HTTPServerRequest) -> Login | None:
    claim, _, mac = request.headers.get(HEADER, "").rpartition(" ")
    if not claim or not (key := _key_for(request)):
        return None
    if not hmac.compare_digest(mac.encode(), hmac.digest(key.encode(), claim.encode(), "sha256").hex().encode()):
        return None
    name, role, via = claim.split(" ")
    return Login(name, role == "editor", via == "token")


class GatewayIdentityProvider(PasswordIdentityProvider):
    """While logins are off, it is Jupyter's default."""

    @override
    def get_user(self, handler: RequestHandler) -> Any:
        if not needs_login(handler.request):
            return super().get_user(handler)
        if (login := login_of(handler.request)) is None:
            return None
        # A viewer's request can make the server merge kept outputs, which is not the viewer's change.
        author.set(login.name if login.is_editor else "")
        return User(login.name, initials=login.name[:2].upper())

    @override
    def is_token_authenticated(self, handler: RequestHandler) -> bool:
        """Such a request needs no XSRF token."""
        if not needs_login(handler.request):
            return super().is_token_authenticated(handler)
        return (login := login_of(handler.request)) is not None and login.has_token
