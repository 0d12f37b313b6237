"""
What is open in a page goes on in the next container. The Jupyter that serves writes down its sessions and terminals; the next one gives
each the same id, and a kernel or shell that begins anew. The page reconnects by itself, and says that the kernel has restarted.
"""

import asyncio
import json
import os

from jupyter_server.services.kernels.connection.channels import ZMQChannelsWebsocketConnection
from tornado.ioloop import PeriodicCallback

LIST = "/shared/.jupyter/open.json"
LOOK_EVERY_MS = 1_000
# A share that hangs must not keep Jupyter from serving.
READ_WITHIN_S = 0.3


class Connection(ZMQChannelsWebsocketConnection):
    """
    A page's connection with a kernel that has begun anew. The page hears that at its first one, drops what it waited for, and connects
    again; then it hears that the kernel is idle, which JupyterLab would else not show before the next cell.
    """

    begun_anew = set()
    _heard = {}

    def connect(self):
        connected = super().connect()
        heard = Connection._heard.get(self.session_key, 0)
        if connected is not None and self.kernel_id in Connection.begun_anew and heard < 2:
            Connection._heard[self.session_key] = heard + 1
            connected.add_done_callback(lambda _: self._send_status_message(("restarting", "idle")[heard]))
        return connected


class OpenPage:
    def __init__(self, app, path=LIST):
        self._sessions = app.session_manager
        self._kernels = app.kernel_manager
        self._terminals = app.web_app.settings.get("terminal_manager")
        self._log = app.log
        self._path = path
        self._written = None
        self._writing = None
        self._reopening = None

    async def reopen(self):
        """Before the first page asks; once. The kernels are there at once, and start while pages wait for them."""
        if self._reopening is None:
            self._reopening = asyncio.ensure_future(self._reopen())
        await asyncio.shield(self._reopening)

    async def _reopen(self):
        try:
            found = await asyncio.wait_for(asyncio.to_thread(self._read), READ_WITHIN_S)
        except (OSError, ValueError, TimeoutError):
            # There was none yet, or a user spoilt the list: pages then ask for a new kernel.
            found = {}
        self._kernels.use_pending_kernels = True
        for session in found.get("sessions", []):
            await self._unless_it_fails(self._reopen_session, session)
        self._kernels.use_pending_kernels = False
        for name in found.get("terminals", []):
            await self._unless_it_fails(self._reopen_terminal, name)

    def keep(self):
        """From now on, whenever something was opened or closed."""
        PeriodicCallback(self._write_changes, LOOK_EVERY_MS).start()

    async def _unless_it_fails(self, reopen, one):
        try:
            await reopen(one)
        except Exception as error:
            self._log.warning("%s is not opened again: %s", one, error)

    async def _reopen_session(self, session):
        id, path, name, type, kernel_id, kernel_name = session
        Connection.begun_anew.add(kernel_id)
        await self._sessions.start_kernel_for_session(id, path, name, type, kernel_name, kernel_id)
        await self._sessions.save_session(id, path, name, type, kernel_id)

    async def _reopen_terminal(self, name):
        self._terminals.create(name=name)

    def _read(self):
        with open(self._path) as file:
            return json.load(file)

    async def _write_changes(self):
        rows = self._sessions.cursor.execute("SELECT session_id, path, name, type, kernel_id FROM session").fetchall()
        sessions = [[*row, self._kernels.get_kernel(row["kernel_id"]).kernel_name] for row in rows if row["kernel_id"] in self._kernels]
        terminals = [] if self._terminals is None else list(self._terminals.terminals)
        wanted = json.dumps({"sessions": sessions, "terminals": terminals})
        if wanted == self._written or (self._writing is not None and not self._writing.done()):
            return
        self._writing = asyncio.ensure_future(asyncio.to_thread(self._write, wanted))

    def _write(self, wanted):
        try:
            with open(f"{self._path}.new", "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                file.write(wanted)
            os.replace(f"{self._path}.new", self._path)
            self._written = wanted
        except OSError:
            # Tried again at the next look.
            pass
