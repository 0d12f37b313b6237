"""Answers the gateway's readiness probe: 204 if this Jupyter server can save a file, 507 if not. Needs no login and sends no body."""

import asyncio
import os
import tempfile
from http import HTTPStatus
from pathlib import Path
from typing import ClassVar, override

from jupyter_server.auth.decorator import allow_unauthenticated
from jupyter_server.serverapp import ServerApp
from tornado.web import RequestHandler

from regent_jupyter.contents.atomic import writable_target
from regent_jupyter.contents.staging import staged_path, staging_folder

# Below the gateway's timeout, so that a hanging share is not reported as a frozen Jupyter.
TIMEOUT_S = 2


def can_save(folder: str) -> bool:
    """Takes the steps of a save except for the final rename, so nothing appears among the user's files."""
    try:
        target = writable_target(os.path.join(folder, ".readiness"))
        if staging_folder(target) == os.path.dirname(target):
            # A file without a name does not disturb git or a program that watches the folder.
            with tempfile.TemporaryFile(dir=os.path.dirname(target)) as file:
                file.write(b"probe")
            return True
        with staged_path(target) as staged:
            Path(staged).write_bytes(b"probe")
            os.unlink(staged)
    except OSError:
        return False
    return True


class ReadinessHandler(RequestHandler):
    # Requests share one probe, so a hanging share blocks one thread at most.
    _probe: ClassVar[asyncio.Task[bool] | None] = None

    @override
    def initialize(self, folder: str) -> None:
        self._folder = folder

    @override
    @allow_unauthenticated
    async def get(self) -> None:
        probe = ReadinessHandler._probe
        if probe is None or probe.done():
            probe = ReadinessHandler._probe = asyncio.create_task(asyncio.to_thread(can_save, self._folder))
        await asyncio.wait([probe], timeout=TIMEOUT_S)
        self.set_status(HTTPStatus.NO_CONTENT if probe.done() and probe.result() else HTTPStatus.INSUFFICIENT_STORAGE)

    @override
    def _log(self) -> None:
        """Logs nothing. A failure repeats every second and would displace Jupyter's own messages."""


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*$", [(r"/\.regent/ready", ReadinessHandler, {"folder": app.root_dir})])
