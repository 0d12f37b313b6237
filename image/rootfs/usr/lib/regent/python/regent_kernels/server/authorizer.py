"""Holds requests about kernels, sessions and terminals while the list on the share is being read. After a 404, a page drops its kernel."""

from typing import Any

from jupyter_server.auth.authorizer import Authorizer
from tornado.web import HTTPError

from .open_list import terminal_record
from .registry import registry

RESOURCES = {"kernels", "sessions", "terminals"}
HOLD_S = 15


def _is_known(handler: Any) -> bool:
    ids = [handler.path_kwargs.get("kernel_id"), *(terminal_record(name, {})["id"] for name in handler.path_args)]
    return any(hosted_id in registry.records for hosted_id in ids)


class HoldingAuthorizer(Authorizer):
    """Like Jupyter's default, it allows an authenticated user everything. It is the one hook that all these handlers await."""

    async def is_authorized(self, handler: Any, user: Any, action: str, resource: str) -> bool:
        if resource in RESOURCES and not _is_known(handler) and not await registry.until_listed(HOLD_S):
            raise HTTPError(503, "The list of kernels is not available, because the shared storage does not respond.")
        return True
