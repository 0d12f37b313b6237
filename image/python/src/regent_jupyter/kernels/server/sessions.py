"""Keeps each kernel's sessions in its record, so that the next Jupyter has them."""

from contextlib import suppress
from typing import Any, override

from jupyter_core.utils import ensure_async
from jupyter_server.services.sessions.sessionmanager import SessionManager
from tornado.web import HTTPError

from regent_jupyter.container import data

from ..link import Json
from .provisioner import additions
from .registry import registry


class SessionsManager(SessionManager):
    def adopt(self, record: Json) -> None:
        for session in record["sessions"]:
            if not self.cursor.execute("SELECT 1 FROM session WHERE session_id=?", session[:1]).fetchone():
                self.cursor.execute("INSERT INTO session VALUES (?,?,?,?,?)", (*session, record["id"]))

    @override
    async def start_kernel_for_session(
        self, session_id: str, path: str | None, name: Any, type: str | None, kernel_name: Any, kernel_id: str | None = None
    ) -> str:
        """Starts a kernel that already has its session, in case this server dies before it saves the session."""
        return await self.kernel_manager.start_kernel(
            path=await ensure_async(self.contents_manager.get_kernel_path(path=path)),
            kernel_name=kernel_name,
            env=self.get_kernel_env(path, name),
            kernel_id=kernel_id,
            sessions=[[session_id, path, name, type]],
        )

    @override
    async def save_session(self, session_id: str, *args: Any, **kwargs: Any) -> Json:
        model: Any = await super().save_session(session_id, *args, **kwargs)
        await self._record(model["kernel"]["id"], {})
        return model

    @override
    async def update_session(self, session_id: str, **kwargs: Any) -> None:
        before: Any = await self.get_session(session_id=session_id)
        await super().update_session(session_id, **kwargs)
        session: Any = await self.get_session(session_id=session_id)
        await self._record(session["kernel"]["id"], {"env": additions(self.get_kernel_env(session["path"], session["name"]))})
        await self._record(before["kernel"]["id"], {})

    async def _record(self, kernel_id: str, fields: Json) -> None:
        rows = self.cursor.execute("SELECT session_id, path, name, type FROM session WHERE kernel_id=?", (kernel_id,)).fetchall()
        # VS Code invents a path for its session. Its cells belong to no file, so their outputs are not kept.
        fileless = [path for _, path, _, kind in rows if kind == "notebook" and await self._lacks_file(path)]
        if fileless or "fileless" in registry.records.get(kernel_id, {}):
            fields = {**fields, "fileless": fileless}
        await registry.describe(kernel_id, {"sessions": list(map(list, rows)), **fields})

    async def _lacks_file(self, path: str | None) -> bool:
        # Regent writes no outputs to a data folder.
        if data.locate(self.contents_manager.root_dir, path or ""):
            return True
        with suppress(HTTPError):
            return not await ensure_async(self.contents_manager.file_exists(path or ""))
        return False
