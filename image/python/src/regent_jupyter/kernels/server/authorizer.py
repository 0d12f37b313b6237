"""Holds requests about kernels, sessions and terminals while the list on the share is being read. After a 404, a page drops its kernel."""

from typing import Any, override

from jupyter_server.auth.authorizer import Authorizer
from tornado.web import HTTPError

from .open_list import terminal_record
from .registry import registry

RESOURCES = {"kernels", "sessions", "terminals"}
HOLD_S = 15


def _needs_list(handler: Any, resource: str) -> bool:
    """A new session or terminal needs it too, or it could duplicate a listed one."""
    if resource not in RESOURCES or (resource == "kernels" and handler.request.method == "POST" and not handler.path_kwargs):
        return False
    ids = {*handler.path_kwargs.values(), *(terminal_record(name, {})["id"] for name in handler.path_args)}
    sessions = (session[0] for record in registry.records.values() for session in record.get("sessions", []))
    return ids.isdisjoint([*registry.records, *sessions])


class HoldingAuthorizer(Authorizer):
    """Like Jupyter's default, it allows an authenticated user everything. It is the one hook that all these handlers await."""

    @override
    async def is_authorized(self, handler: Any, user: Any, action: str, resource: str) -> bool:
        if _needs_list(handler, resource) and not await registry.until_listed(HOLD_S):
            raise HTTPError(503, "The list of kernels is not available, because the shared storage does not respond.")
        return True
