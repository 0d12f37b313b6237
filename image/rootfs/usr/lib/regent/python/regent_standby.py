"""
Jupyter in two steps. First it imports and builds everything, and serves nothing. Asked to at its control socket, it opens the service
address as well, which takes milliseconds. Only the daemon asks, over SSH; a Jupyter that was started anew serves nothing again.

One line a connection, answered with one line as soon as everything is built, however early it came:
  look   "warm", or "serving"
  serve [ROSTER]  "serving", once the service address is open; else why it is not
  roster ROSTER   "ok"; the JSON lists the containers in which kernels may run (regent_jupyter/kernels/server/registry.py)
  reload "reloaded", once the token in the configuration file is the only valid one
  end    "ended": it ends with that word, and leaves kernels and terminals to their supervisor
"""

import json
import logging
import os
import re
import select
import socket
import sys
from contextlib import suppress

import regent_sessions
from regent_jupyter.kernels.user_python import USER_PYTHON

CONTROL = "/run/regent/jupyter/control"
# Tells runit's finish script that it was asked to end.
ASKED_TO_END = 100


class LogRecord(logging.LogRecord):
    """Of a request that fails Tornado logs the whole address. What is logged is the container's output, so the token stays out of it."""

    def getMessage(self):
        return re.sub(r"([?&]token=)[^&\s'\"]+", r"\1[secret]", super().getMessage())


def listen(path):
    if os.path.exists(path):
        os.unlink(path)
    listener = socket.socket(socket.AF_UNIX)
    before = os.umask(0o177)
    listener.bind(path)
    os.umask(before)
    listener.listen()
    return listener


def end(asker):
    """At once, with everything that it was asked for: of what it would still write the next Jupyter could not know."""
    regent_sessions.end(regent_sessions.sessions_of(os.getpid()))
    # Without a line's end: the daemon waits until the kernel has closed this socket, and with it ended each thread's last write.
    os.write(asker, b"ended")
    os._exit(ASKED_TO_END)


def is_awaited(asker):
    """False once the asker has hung up: another container may have been asked by now."""
    poll = select.poll()
    poll.register(asker, 0)
    return not any(event & select.POLLHUP for _, event in poll.poll(0))


def main():
    logging.setLogRecordFactory(LogRecord)
    # Before all else: a request that comes while the server is being built waits at the socket.
    control = listen(CONTROL)
    # Extensions start language servers, jobs and kernels with this path, and those need the notebook's packages.
    sys.executable = USER_PYTHON

    import asyncio

    from jupyterlab.labapp import LabApp
    from tornado.iostream import IOStream
    from tornado.netutil import bind_sockets
    from traitlets.config import Config

    from regent_jupyter.contents import staging
    from regent_jupyter.server import compat, lab_state
    from regent_jupyter.lease import proof
    from regent_jupyter.server import login, readiness, status
    from regent_jupyter.versions import handlers as versions_handlers
    from regent_jupyter.server.acceptor import Acceptor
    from regent_jupyter.dashboards import handler as dashboards
    from regent_jupyter.data import routing as data_routing
    from regent_jupyter.logins import setup as logins
    from regent_jupyter.server import culling, export, warm_up
    from regent_jupyter.jobs import handlers as jobs_handlers
    from regent_jupyter.reports import handlers as reports_handlers
    from regent_jupyter.kernels.server import setup
    from regent_jupyter.kernels.server.registry import registry
    from regent_jupyter.outputs import handlers as outputs_handlers
    from regent_jupyter.packages import lab, lab_page
    from regent_jupyter.packages.jupyter import find_config
    from regent_jupyter.server.extensions import DeferringServerApp

    class ServerApp(DeferringServerApp):
        _is_serving = False
        _acceptor = None

        def stop(self, *args, **kwargs):
            if self._acceptor:
                self._acceptor.close()
            super().stop(*args, **kwargs)

        def init_server_extensions(self):
            self.update_config(Config(setup.CONFIG | lab_page.server_config()))
            self.update_config(Config(logins.CONFIG))
            super().init_server_extensions()

        def init_httpserver(self):
            self._http_server = login.TrackingServer(
                logins.install(self), xheaders=self.trust_xheaders, max_body_size=self.max_body_size, max_buffer_size=self.max_buffer_size
            )
            self.io_loop.add_callback(self._stand_by)

        async def _stand_by(self):
            login.bind_cookies_to_token(self)
            versions_handlers.install(self)
            readiness.install(self)
            status.install(self)
            dashboards.install(self)
            export.install(self)
            setup.install(self)
            outputs_handlers.install(self)
            jobs_handlers.install(self)
            reports_handlers.install(self)
            lab.install()
            for path in ("/lab", "/api/me", "/api/contents?content=0"):
                await self._ask_itself(path)
            await asyncio.start_unix_server(self._obey, sock=control)
            # The first kernel would otherwise wait for these imports and lookups.
            await self._ask_itself("/api/kernelspecs")
            warm_up.prepare_saves()
            await setup.keep_spare_kernel()

        async def _ask_itself(self, path):
            """What the first request would load and compile is there before it comes."""
            ours, theirs = socket.socketpair()
            self._http_server.handle_stream(IOStream(theirs), ("127.0.0.1", 0))
            reader, writer = await asyncio.open_connection(sock=ours)
            token, path = self.identity_provider.token, self.base_url.rstrip("/") + path
            writer.write(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: token {token}\r\nConnection: close\r\n\r\n".encode())
            # A token rotation closes this connection too.
            with suppress(ConnectionError):
                await reader.read()
            writer.close()

        async def _obey(self, reader, writer):
            order, _, argument = (await reader.readline()).decode().strip().partition(" ")
            roster = json.loads(argument) if argument else None
            asker = writer.get_extra_info("socket").fileno()
            if order == "end":
                end(asker)
            if order == "reload":
                writer.write(b"reloaded\n" if login.reload_token(self, self._http_server) else b"invalid configuration\n")
            if order == "serve" and is_awaited(asker):
                login.reload_token(self, self._http_server)
                await registry.open(roster, self.root_dir)
                if is_awaited(asker):
                    writer.write(f"{await self._serve()}\n".encode())
            if order == "roster":
                registry.set_roster(roster)
                writer.write(b"ok\n")
            if order == "look":
                writer.write(b"serving\n" if self._is_serving else b"warm\n")
            writer.close()

        async def _serve(self):
            if not self._is_serving:
                try:
                    listeners = bind_sockets(self.port, self.ip)
                except OSError as error:
                    why = f"Jupyter cannot listen at {self.ip}:{self.port}: {error.strerror}"
                    self.log.error(why)
                    return why
                self._is_serving = True
                since = proof.now()
                await self.activate_extensions()
                compat.install(self)
                find_config()
                self._acceptor = Acceptor(self._http_server, listeners, lambda: proof.read_proof(since))
                staging.start_sweeping()
                contents = self.web_app.settings["contents_manager"]
                data_routing.install(self)
                contents.reconciler.start()
                contents.history.start_upkeep()
                self.io_loop.add_callback(culling.start, self.kernel_manager)
                # Open pages load further scripts without a reload.
                self.io_loop.run_in_executor(None, lab_page.update_links)
            return "serving"

    lab_state.install()
    LabApp.serverapp_class = ServerApp
    LabApp.launch_instance()


if __name__ == "__main__":
    sys.exit(main())
