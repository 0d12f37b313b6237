"""A server extension that does what real ones do as they load. Every action adds a line to /shared/notebooks/actions."""

import asyncio
import socket
import subprocess
import sys
import threading

from jupyter_server.base.handlers import APIHandler
from tornado.web import authenticated


def record(action):
    with open("/shared/notebooks/actions", "a") as file:
        print(action, socket.gethostname(), file=file)


class ReportHandler(APIHandler):
    @authenticated
    async def get(self):
        contents = self.settings["contents_manager"]
        managers = [contents, self.settings["serverapp"].contents_manager, self.session_manager.contents_manager]
        threads = [thread for thread in threading.enumerate() if module_of(thread) == "regent_jupyter.versions.upkeep"]
        upkeep = [vars(thread)["_args"][0] for thread in threads]
        report = {
            "managers": [type(manager).__name__ for manager in managers],
            "reconcilers": [await manager.reconciler.is_ready() for manager in (self.settings["replaced"], contents)],
            "upkeep": [store is contents.history.store for store in upkeep],
        }
        self.finish(report)


class JobHandler(APIHandler):
    @authenticated
    def get(self):
        job = "import library; print(library.name, open('/proc/self/oom_score_adj').read(), end='')"
        self.finish(subprocess.check_output([sys.executable, "-c", job]))


def module_of(thread):
    return getattr(getattr(thread, "_target", None), "__module__", None)


def _jupyter_server_extension_points():
    return [{"module": __name__}]


def _load_jupyter_server_extension(app):
    asyncio.get_event_loop().run_until_complete(asyncio.sleep(0))
    record("load")
    settings = app.web_app.settings
    settings["replaced"] = app.contents_manager
    settings["contents_manager"] = type("Derived", (app.contents_manager_class,), {})(parent=app, log=app.log)
    # JupyterLab, whose name comes later, has a route for everything below /lab.
    app.web_app.add_handlers(".*", [("/lab/report", ReportHandler), ("/lab/job", JobHandler)])


async def _start_jupyter_server_extension(app):
    record("start")
