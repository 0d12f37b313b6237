"""A server extension that fails in the way that its module's name says."""

import sys

from jupyter_server.services.contents.largefilemanager import AsyncLargeFileManager


def _jupyter_server_extension_points():
    return [{"module": __name__}]


def _load_jupyter_server_extension(app):
    if __name__ == "a_raises":
        raise RuntimeError("broken")
    if __name__ == "a_exits":
        sys.exit(1)
    if __name__ == "foreign_manager":
        app.contents_manager = app.web_app.settings["contents_manager"] = AsyncLargeFileManager(parent=app)


async def _start_jupyter_server_extension(app):
    sys.exit(1)
