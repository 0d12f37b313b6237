"""Rewrites the heads of a proxied request and its response. Bodies pass unchanged."""

import re
from urllib.parse import unquote_plus

from tornado.httputil import HTTPHeaders, HTTPServerRequest

END = re.compile(rb"\r?\n\r?\n")
# Tornado answers Expect itself. The gateway's identity header is a credential.
NOT_FORWARDED = ("Keep-Alive", "Proxy-Connection", "Te", "Trailer", "Upgrade", "Expect", "X-Forwarded-Regent-Identity")
# The names that jupyter-server-proxy uses.
PREFIX_HEADERS = ("X-Forwarded-Prefix", "X-Forwarded-Context", "X-ProxyContextPath")


def encode(first_line: str, headers: HTTPHeaders) -> bytes:
    return "\r\n".join([first_line, *(f"{name}: {value}" for name, value in headers.get_all()), "", ""]).encode("latin-1")


def request_head(request: HTTPServerRequest, prefix: str, token: str, login_cookie: str) -> bytes:
    """Removes `prefix` from the path. Also removes Jupyter's credentials, which a dashboard might log, but not the dashboard's own."""
    headers = HTTPHeaders()
    for name, value in request.headers.get_all():
        if name == "Cookie":
            value = ";".join(pair for pair in value.split(";") if not pair.strip().startswith(f"{login_cookie}=")).strip()
        elif name == "Referer":
            value = _without_token(value, token)
        is_credential = (name == "Authorization" and value.split()[1:] == [token]) or (name == "Cookie" and not value)
        if name not in NOT_FORWARDED and not is_credential:
            headers.add(name, value)
    headers["Connection"] = "close"
    if request.headers.get("Upgrade", "").lower() == "websocket":
        headers.update({"Connection": "Upgrade", "Upgrade": "websocket"})
    if prefix:
        headers.update(dict.fromkeys(PREFIX_HEADERS, prefix))
    target = _without_token(f"{request.path.removeprefix(prefix)}?{request.query}", token)
    return encode(f"{request.method} {target} {request.version}", headers)


def _without_token(url: str, token: str) -> str:
    path, _, query = url.partition("?")
    query = "&".join(pair for pair in query.split("&") if unquote_plus(pair) != f"token={token}")
    return f"{path}?{query}" if query else path


def prefixed_location(location: str, prefix: str, host: str, port: int) -> str:
    """Keeps a dashboard's redirect to itself under its prefix, unless it has added that itself."""
    own_origin = rf"(?:https?:)?//(?:{re.escape(host)}|(?:localhost|127\.0\.0\.1):{port})"
    if not (own := re.fullmatch(rf"(?:{own_origin})?(/(?!/).*)", location)):
        return location
    return own[1] if re.match(rf"{re.escape(prefix)}([/?#]|$)", own[1]) else prefix + own[1]
