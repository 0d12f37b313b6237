"""A kernel that speaks only the messaging protocol. Each line of a cell is `say TEXT`, `show HTML` or `wait FILE`."""

import json
import sys
import time
from pathlib import Path

import zmq
from jupyter_client.session import Session

connection = json.loads(Path(sys.argv[1]).read_text())
session = Session(key=connection["key"].encode())


def bound(name, kind):
    socket = zmq.Context.instance().socket(kind)
    socket.bind(f"tcp://{connection['ip']}:{connection[f'{name}_port']}")
    return socket


def execute(request):
    for line in request["content"]["code"].splitlines():
        match line.split(" ", 1):
            case "say", text:
                session.send(iopub, "stream", {"name": "stdout", "text": f"{text}\n"}, request)
            case "show", html:
                session.send(iopub, "display_data", {"data": {"text/html": html}}, request)
            case "wait", name:
                Path(f"{name}.reached").touch()
                while not Path(name).exists():
                    time.sleep(0.02)


shell, control, iopub = bound("shell", zmq.ROUTER), bound("control", zmq.ROUTER), bound("iopub", zmq.PUB)
count, kind = 0, ""
while kind != "shutdown_request":
    channel = zmq.select([shell, control], [], [])[0][0]
    sender, request = session.recv(channel)
    assert request
    kind, reply = request["msg_type"], {"protocol_version": "5.3", "implementation": "plain", "language_info": {"name": "plain"}}
    session.send(iopub, "status", {"execution_state": "busy"}, request)
    if kind == "execute_request":
        execute(request)
        reply = {"execution_count": (count := count + 1)}
    # IPython sends these two in the opposite order.
    session.send(iopub, "status", {"execution_state": "idle"}, request)
    session.send(channel, kind.replace("request", "reply"), {"status": "ok", **reply}, request, sender)
