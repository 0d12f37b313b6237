"""Answers the gateway's readiness probe: 204 if this Jupyter server can save a file, 507 if not. Needs no login and sends no body."""

import os
import tempfile
from http import HTTPStatus
from pathlib import Path
from typing import override

from jupyter_server.auth.decorator import allow_unauthenticated
from jupyter_server.serverapp import ServerApp
from tornado.web import RequestHandler

from regent_jupyter.contents.atomic import writable_target
from regent_jupyter.contents.staging import staged_path, staging_folder
from regent_jupyter.kernels.share_probe import read_share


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
    @override
    def initialize(self, folder: str) -> None:
        self._folder = folder

    @override
    @allow_unauthenticated
    async def get(self) -> None:
        is_ready = await read_share("/ready", lambda: can_save(self._folder))
        self.set_status(HTTPStatus.NO_CONTENT if is_ready else HTTPStatus.INSUFFICIENT_STORAGE)

    @override
    def _log(self) -> None:
        """Logs nothing. A failure repeats every second and would displace Jupyter's own messages."""


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*$", [(r"/\.regent/ready", ReadinessHandler, {"folder": app.root_dir})])
