"""A cell in a journal, which a test feeds with protocol messages."""

import json

from regent_jupyter.outputs.journal import Journal


def parts(content, header=None, metadata=None, parent=None):
    return [json.dumps(part or {}).encode() for part in (header, parent, metadata, content)]


class Cell:
    def __init__(self, journal=None, name="a", hint=None):
        self.journal = journal or Journal(lambda: None)
        request = parts({"code": "x"}, {"msg_type": "execute_request", "msg_id": name}, {"cellId": name, "regent": hint})
        self.journal.on_request("page", request, [["s", "n.ipynb", "n", "notebook"]])
        self.run = self.journal.runs.by_id[name]

    def send(self, kind, **content):
        self.journal.on_message(kind, self.run.id, parts(content, {"msg_id": kind}))

    def print(self, text):
        self.send("stream", name="stdout", text=text)

    def end(self):
        self.send("execute_reply", status="ok", execution_count=1)
        self.send("status", execution_state="idle")
