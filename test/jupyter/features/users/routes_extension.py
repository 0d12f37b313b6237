"""A server extension that lists every route, and adds careless ones: they ask for no user, and two hide under permitted paths."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from jupyter_server.base.handlers import AuthenticatedFileHandler, FileFindHandler
from tornado.routing import PathMatches, Rule
from tornado.web import RequestHandler


class Careless(RequestHandler):
    def check_xsrf_cookie(self) -> None:
        pass

    def get(self, *_: str) -> None:
        self.finish("careless")

    head = post = put = patch = delete = options = get


def _patterns(router: Any) -> Iterator[str]:
    for rule in router.rules:
        if isinstance(rule.matcher, PathMatches):
            yield rule.matcher.regex.pattern
        if hasattr(rule.target, "rules"):
            yield from _patterns(rule.target)


def _sample(parsed: Any) -> str:
    """A text that the parsed regular expression matches. Each free part becomes "x"."""
    text = ""
    for operation, value in parsed:
        match operation.name:
            case "LITERAL":
                text += chr(value)
            case "ANY" | "NOT_LITERAL":
                text += "x"
            case "IN":
                kind, first = value[0]
                text += chr(first) if kind.name == "LITERAL" else chr(first[1]) if kind.name == "RANGE" else "x"
            case "BRANCH":
                text += _sample(value[1][0])
            case "SUBPATTERN":
                text += _sample(value[3])
            case "MAX_REPEAT" | "MIN_REPEAT":
                text += _sample(value[2]) * max(value[0], 1)
            case _:
                pass
    return text


class Routes(RequestHandler):
    def get(self) -> None:
        from re import _parser  # pyright: ignore[reportAttributeAccessIssue]

        self.finish(json.dumps({each: _sample(_parser.parse(each)) for each in _patterns(self.application.default_router)}))


def _jupyter_server_extension_points() -> list[dict[str, str]]:
    return [{"module": __name__}]


def _load_jupyter_server_extension(app: Any) -> None:
    home = {"path": str(Path("/shared/home").resolve())}
    routes = [
        ("routes", Routes, {}),
        ("careless", Careless, {}),
        ("api/contents/careless", Careless, {}),
        ("lab/careless", Careless, {}),
        ("home/(.*)", AuthenticatedFileHandler, home),
        ("custom/(.*)", FileFindHandler, home),
    ]
    app.web_app.default_router.rules[:0] = [Rule(PathMatches(app.base_url + path), *rest) for path, *rest in routes]
