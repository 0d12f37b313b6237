"""The supervisor's copy of a kernel's widgets, fed with protocol messages. It sets timers, so each test needs an event loop."""

import json

from regent_jupyter.kernels.supervisor.widget_models import MOST_BYTES
from regent_jupyter.kernels.supervisor.widget_text import VIEW
from regent_jupyter.kernels.supervisor.widgets import Cause, Widgets

CELL = {"msg_id": "cell", "msg_type": "execute_request", "session": "first"}
CALLBACK = {"msg_id": "click", "msg_type": "comm_msg", "session": "first"}


def parts(content, buffers=()):
    return [b'{"msg_id": "request"}', b"{}", b"{}", json.dumps(content).encode(), *buffers]


class Kernel:
    owners = ("first", "second")

    def __init__(self):
        self.widgets, self.sent, self.texts = Widgets(self), [], []

    def send_to(self, owner, channel, kind, content, parent, buffers):
        self.sent.append((owner, kind, content, buffers))

    def update_display(self, content, parent):
        self.texts.append(content["data"]["text/plain"])

    def say(self, kind, buffers=(), cause=CELL, **content):
        return json.loads(self.widgets.on_broadcast(kind, Cause(json.dumps(cause).encode(), cause), parts(content, buffers))[3])

    def open(self, comm, name, buffers=(), paths=(), **state):
        state |= {"_model_name": f"{name}Model", "_model_module": "@jupyter-widgets/controls"}
        self.say("comm_open", buffers, comm_id=comm, target_name="jupyter.widget", data={"state": state, "buffer_paths": paths})

    def update(self, comm, buffers=(), paths=(), cause=CELL, **state):
        self.say("comm_msg", buffers, cause, comm_id=comm, data={"method": "update", "state": state, "buffer_paths": paths})

    def display(self, comm, kind="display_data", **content):
        return self.say(kind, data={VIEW: {"model_id": comm}, "text/plain": "repr"}, **content)

    def ask(self, kind, is_busy=True, **content):
        return self.widgets.on_request("second", kind, parts(content), is_busy)

    def states(self, is_busy=True):
        """None if the request goes to the kernel."""
        assert not self.ask("comm_open", is_busy, comm_id="control", target_name="jupyter.widget.control", data={})
        if not self.ask("comm_msg", is_busy, comm_id="control", data={"method": "request_states"}):
            return None
        return {comm: model["state"] for comm, model in self.sent[-1][2]["data"]["states"].items()}

    def end(self):
        self.widgets.on_cell_end()
        texts, self.texts = self.texts, []
        return texts


async def test_only_a_busy_kernel_is_stood_in_for():
    kernel = Kernel()
    kernel.open("a", "IntSlider", value=1)
    kernel.open("b", "IntSlider", value=1)
    kernel.say("comm_close", comm_id="b")
    assert not kernel.ask("comm_msg", comm_id="a", data={"method": "update", "state": {"value": 2}})
    assert kernel.states(is_busy=False) is None
    assert {comm: state["value"] for comm, state in kernel.states().items()} == {"a": 2}
    assert not kernel.ask("comm_info_request", target_name="other")
    assert not kernel.ask("comm_msg", comm_id="other", data={"method": "request_states"})
    assert kernel.ask("comm_info_request", target_name="jupyter.widget")
    assert list(kernel.sent[-3][2]["comms"]) == ["a"] and kernel.sent[-1][2] == {"execution_state": "busy"}
    assert kernel.ask("comm_msg", comm_id="a", data={"method": "request_state"})
    assert kernel.sent[-1][2]["data"]["state"]["value"] == 2


async def test_buffers_are_replaced_with_their_attribute():
    kernel = Kernel()
    kernel.open("a", "Mesh", [b"1", b"2", b"3"], [["x"], ["y", 0], ["y", 1]], y=[None, None], z=None)
    kernel.update("a", [b"4", b"5"], [["y", "data"], ["z"]], y={})
    assert "z" not in kernel.states()["a"]
    assert kernel.sent[-1][2]["data"]["buffer_paths"] == [["a", "state", "x"], ["a", "state", "y", "data"], ["a", "state", "z"]]
    assert kernel.sent[-1][3] == [b"1", b"4", b"5"]


async def test_what_the_user_types_or_moves_stays_out_of_the_text():
    kernel = Kernel()
    kernel.open("p", "Password", value="secret 1", description="Key")
    kernel.open("t", "Text", value="")
    kernel.open("s", "IntSlider", value=1)
    kernel.open("box", "VBox", children=["IPY_MODEL_p", "IPY_MODEL_t", "IPY_MODEL_s"])
    kernel.display("box")
    assert kernel.end() == []
    kernel.update("s", cause=CALLBACK, value=2)
    assert kernel.end() == []
    kernel.update("p", value="secret 2", description="Token")
    kernel.update("t", value="typed")
    assert kernel.end() == ["Token\n2"]
    assert "secret" not in str(kernel.states())


async def test_an_output_widget_keeps_what_no_page_has_collected():
    kernel = Kernel()
    for comm in ("outer", "inner"):
        kernel.open(comm, "Output", outputs=[])
    kernel.open("bar", "IntProgress", value=0, min=0, max=4)
    kernel.display("outer")
    kernel.update("outer", msg_id="cell")
    kernel.say("stream", name="stdout", text="old\n")
    kernel.say("clear_output", wait=True)
    kernel.say("stream", name="stdout", text="0\r1\n")
    kernel.display("bar")
    kernel.update("inner", msg_id="cell")
    kernel.say("stream", name="stdout", text="elsewhere")
    for comm in ("inner", "outer"):
        kernel.update(comm, msg_id="")
    kernel.update("bar", value=3)
    kernel.ask("comm_msg", comm_id="outer", data={"method": "update", "state": {"outputs": []}})
    assert kernel.end() == ["1\n|███████   | 75%"]
    assert {owner for owner, *_ in kernel.sent} == {"second"}
    assert kernel.states(is_busy=False)["inner"]["outputs"][0]["text"] == "elsewhere"


async def test_a_display_that_the_user_replaces_stays_replaced():
    kernel = Kernel()
    kernel.open("a", "Label", value="0")
    assert kernel.display("a", transient={"display_id": "own"})["transient"] == {"display_id": "own"}
    kernel.update("a", value="1")
    assert kernel.end() == ["1"]
    kernel.say("update_display_data", data={"text/plain": "done"}, transient={"display_id": "own"})
    kernel.update("a", value="2")
    assert kernel.end() == []


async def test_the_copy_is_bounded_and_keeps_what_is_displayed():
    kernel, megabyte = Kernel(), bytes(1 << 20)
    kernel.open("child", "Label", value="0")
    kernel.open("box", "HBox", children=["IPY_MODEL_child"])
    kernel.display("box")
    for n in range(100):
        kernel.open(str(n), "Image", [megabyte], [["value"]])
        kernel.update("child", [megabyte], [["extra"]])
    assert {"box", "child", "99"} <= kernel.states().keys()
    assert sum(map(len, kernel.sent[-1][3])) <= MOST_BYTES
    kernel.update("child", [bytes(MOST_BYTES)], [["extra"]])
    assert kernel.states() is None


async def test_odd_states_are_rendered():
    kernel = Kernel()
    kernel.open("bar", "FloatProgress", value="x", min=0, max=0)
    kernel.open("html", "HTML", value=None)
    kernel.open("box", "VBox", children=["IPY_MODEL_html", "IPY_MODEL_bar", "IPY_MODEL_missing", 7])
    kernel.display("box")
    kernel.update("html", value="<style>b {}</style><b>1 < 2</b><br>&lt;script&gt;")
    assert kernel.end() == ["1 < 2\n<script>"]
    kernel.update("box", children=["IPY_MODEL_box"] * 9)
    assert kernel.end() == [""]
