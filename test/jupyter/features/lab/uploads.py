"""A cell that serves uploads on port 8788, without the limits of a web framework."""

import hashlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

uploads = []


class Uploads(BaseHTTPRequestHandler):
    def parts(self):
        if self.headers["Transfer-Encoding"] == "chunked":
            while size := int(self.rfile.readline(), 16):
                yield self.rfile.read(size + 2)[:-2]
            self.rfile.readline()
        left = int(self.headers["Content-Length"] or 0)
        while left and (part := self.rfile.read1(min(left, 1 << 20))):
            left -= len(part)
            yield part

    def do_POST(self):
        uploads.append("started")
        self.send_response(413 if self.path == "/refuse" else 200)
        self.end_headers()
        digest = hashlib.sha1()
        try:
            for part in () if self.path == "/refuse" else self.parts():
                (self.wfile.write if self.path == "/echo" else digest.update)(part)
            if self.path == "/digest":
                self.wfile.write(digest.hexdigest().encode())
        except (OSError, ValueError):
            uploads.append("broken")

    def log_message(self, format, *args):
        pass


address = json.loads(Path("/etc/regent/jupyter_server_config.json").read_text())["ServerApp"]["ip"]
threading.Thread(target=ThreadingHTTPServer((address, 8788), Uploads).serve_forever, daemon=True).start()
