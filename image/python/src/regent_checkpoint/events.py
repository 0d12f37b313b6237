"""Turns IPython's events into the starts and ends of everything that runs the notebook's code: cells, silent requests and callbacks."""

import ast
import sys
import threading
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from .namespace import is_called_from
from .startup import is_users_cell

if TYPE_CHECKING:
    from .session import Session


class _Interrupted(ast.NodeTransformer):
    """IPython runs a cell even if a hook before it was interrupted, so this replaces the cell's code."""

    def visit(self, node: ast.AST) -> ast.AST:
        return ast.parse("raise KeyboardInterrupt")


_INTERRUPTED = _Interrupted()


class Events:
    def __init__(self, shell: Any, session: "Session") -> None:
        self._shell, self._session = shell, session
        # Cells nest, as in %%capture.
        self._running: list[object] = []
        shell.events.register("pre_execute", self._before_request)
        shell.events.register("pre_run_cell", self._before_cell)
        shell.events.register("post_execute", self._after_request)
        shell.events.register("post_run_cell", self._after_cell)

    @property
    def is_in_cell(self) -> bool:
        return bool(self._running)

    def _before_cell(self, info: Any) -> None:
        # An interrupt can make IPython skip the hook after a cell. Later cells must not count as parts of that one.
        if threading.current_thread() is threading.main_thread() and not is_called_from(self._shell.user_ns, sys._getframe()):
            self._running.clear()
        self._running.append(info)
        try:
            self._session.before_cell(info.raw_cell, is_users_cell(info))
        except KeyboardInterrupt:
            self._shell.ast_transformers.append(_INTERRUPTED)

    def _after_cell(self, result: Any) -> None:
        with suppress(ValueError):
            self._shell.ast_transformers.remove(_INTERRUPTED)
        if result is None:
            self._running.clear()
        elif result.info in self._running:
            del self._running[self._running.index(result.info) :]
        if not self._running:
            self._session.after_cell(result is not None and is_users_cell(result.info), result is not None and result.success)

    def _before_request(self) -> None:
        if self._is_callback():
            self._session.before_callback()
        elif source := self._silent_source():
            self._session.before_silent_request(source)

    def _after_request(self) -> None:
        if self._is_callback():
            self._session.after_callback()
        elif self._silent_source():
            self._session.after_silent_request(has_succeeded=True)

    def _is_callback(self) -> bool:
        return str(self._request().get("msg_type")).startswith("comm_")

    def _silent_source(self) -> str:
        """The supervisor's request for a save is not the notebook's code."""
        content = self._request().get("content", {})
        source = "\n".join([content.get("code", ""), *(content.get("user_expressions") or {}).values()])
        return source.strip() if content.get("silent") and ".save_for_move(" not in source else ""

    def _request(self) -> dict[str, Any]:
        return getattr(self._shell, "parent_header", None) or {}
