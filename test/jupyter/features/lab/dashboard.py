"""A cell that serves a dashboard. The test's containers share a network, so only a port on a container's own address needs its tunnel."""

import asyncio
import json
import socket
from pathlib import Path

from tornado import web, websocket

PAGE = """<body><script>
const socket = new WebSocket('socket', ['bokeh']);
socket.onopen = async () => socket.send(await (await fetch('echo', { method: 'POST', body: 'posted' })).text());
socket.onmessage = ({ data }) => document.body.append(`${data} over ${socket.protocol}`);
</script>"""
closed_streams = []


class Page(web.RequestHandler):
    def get(self):
        self.write(PAGE)


class Socket(websocket.WebSocketHandler):
    def select_subprotocol(self, offered):
        return next(iter(offered), None)

    def on_message(self, message):
        self.write_message(message, binary=isinstance(message, bytes))


class Stream(web.RequestHandler):
    async def get(self):
        self.write("first")
        await self.flush()
        self.closed = asyncio.Event()
        await self.closed.wait()

    def on_connection_close(self):
        closed_streams.append(self)


class Redirect(web.RequestHandler):
    def get(self):
        self.redirect(self.get_argument("to"))


class Echo(web.RequestHandler):
    def get(self):
        self.write({"uri": self.request.uri, "headers": dict(self.request.headers), "container": socket.gethostname()})

    def post(self):
        self.write(self.request.body)


app = web.Application([("/", Page), ("/socket", Socket), ("/stream", Stream), ("/redirect", Redirect), (".*", Echo)])
address = json.loads(Path("/etc/regent/jupyter_server_config.json").read_text())["ServerApp"]["ip"]
server = app.listen(8787, address)
