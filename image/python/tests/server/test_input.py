"""A client's input reaches its kernel or terminal once, or the client gets an error. Jupyter, supervisor, kernel and shell are real."""

import asyncio
import json
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path

import pytest
from jinja2 import Environment
from jupyter_client.session import Session
from support import supervisor
from support.faulty_links import FaultyLinks

from regent_jupyter.container.tasks import spawn
from regent_jupyter.kernels import link
from regent_jupyter.kernels.server import open_list, setup
from regent_jupyter.kernels.server.registry import registry

FAULTS = [["attach"], ["hello"], ["input"], ["input", "attach", "hello", "input"]]
TIMEOUT = "regent_jupyter.kernels.server.attachment.REACHABLE_TIMEOUT_S"


async def until(condition):
    async with asyncio.timeout(30):
        while not condition():
            await asyncio.sleep(0.005)


def recorded():
    return Path("record").read_text().split()


def cell(word):
    return f"with open('record', 'a') as file: print('{word}', file=file)\nprint('{word}')"


@pytest.fixture(scope="module")
def sockets():
    # The path of a UNIX socket must be short.
    with (
        tempfile.TemporaryDirectory(dir="/tmp") as folder,
        subprocess.Popen([sys.executable, "-P", supervisor.__file__, folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process,
    ):
        assert process.stdout.readline() == b"listening\n"
        yield folder


@pytest.fixture
def jp_server_config():
    terminals = {"jpserver_extensions": {"jupyter_server_terminals": True}, "terminado_settings": {"shell_command": ["/bin/sh"]}}
    return setup.CONFIG | {"ServerApp": setup.CONFIG["ServerApp"] | terminals}


@pytest.fixture
def links(sockets, jp_serverapp, jp_asyncio_loop, tmp_path, monkeypatch):
    monkeypatch.setattr(link, "SOCKET", f"{sockets}/proxy")
    monkeypatch.setattr(open_list, "PATH", f"{tmp_path}/open.json")
    Path("record").touch()
    jp_serverapp.web_app.settings["lab_jinja2_env"] = Environment()
    setup.install(jp_serverapp)
    links, run = FaultyLinks(f"{sockets}/supervisor"), jp_asyncio_loop.run_until_complete
    proxy = run(asyncio.start_unix_server(links.accept, link.SOCKET))
    # Without a roster, the supervisor stops its processes when this Jupyter disconnects.
    run(registry.open(None, jp_serverapp.root_dir))
    yield links
    proxy.close()
    registry.records.clear()
    registry.on_change = lambda: None
    while tasks := asyncio.all_tasks(jp_asyncio_loop):
        for task in tasks:
            task.cancel()
        run(asyncio.wait(tasks))
    registry.__init__()


class Script:
    """A WebSocket client that resends nothing."""

    def __init__(self, kind, name, fetch):
        self.id = name if kind == "kernels" else f"terminal/{name}"
        self.is_kernel = kind == "kernels"
        self.path = f"api/kernels/{name}/channels" if self.is_kernel else f"terminals/websocket/{name}"
        self.messages, self.marks = [], []
        self._fetch, self._session = fetch, Session()

    async def connect(self, **query):
        self.socket = await self._fetch(self.path, params={"session_id": self._session.session, **query})
        self.reading = spawn(self._read(self.socket))

    async def close(self):
        self.socket.close(1000)
        await self.reading

    def send(self, word):
        """Sends an input that records the word and prints it."""
        message = self._session.msg("execute_request", {"code": cell(word), "silent": False}) | {"channel": "shell"}
        line = ["stdin", f"echo {word} >> record; printf '<%s>' {word}\n"]
        self.socket.write_message(json.dumps(message if self.is_kernel else line, default=str))
        return message["msg_id"]

    async def run(self, word):
        self.send(word)
        await until(lambda: self.count(word))

    def count(self, word):
        return self.text().split().count(word) if self.is_kernel else self.text().count(f"<{word}>")

    def text(self):
        if self.is_kernel:
            return "".join(message["content"].get("text", "") for message in self.messages)
        return "".join(text for kind, text in self.messages if kind == "stdout")

    async def error(self, request):
        def answers():
            return {each["msg_type"]: each["content"] for each in self.messages if each["parent_header"].get("msg_id") == request}

        if not self.is_kernel:
            await until(lambda: "regent: " in self.text())
            return self.text()
        await until(lambda: answers().keys() == {"error", "execute_reply", "status"})
        assert (answers()["execute_reply"]["status"], answers()["status"]) == ("error", {"execution_state": "idle"})
        return answers()["error"]["evalue"]

    async def _read(self, socket):
        while (text := await socket.read_message()) is not None:
            (self.marks if text.startswith("#") else self.messages).append(json.loads(text.removeprefix("#")))


@pytest.fixture(params=["kernels", "terminals"])
def script(request, links, jp_fetch, jp_ws_fetch, jp_asyncio_loop):
    async def start():
        model = json.loads((await jp_fetch("api", request.param, method="POST", body="{}")).body)
        return Script(request.param, model.get("id", model["name"]), jp_ws_fetch)

    return jp_asyncio_loop.run_until_complete(start())


async def lose_process(links, hosted_id):
    """The supervisor forgets the id, as after its own restart, so Jupyter starts it again."""
    links.is_down = True
    links.cut()
    links.manager.send({"method": "remove", "id": hosted_id, "call": None})
    while registry.state(hosted_id):
        await registry.changes.next()
    links.discards, links.is_down = set(), False


async def test_inputs_and_outputs_arrive_once_whichever_step_fails(links, script):
    words = []
    for faults in [*FAULTS, ["input", "output", "output"]]:
        links.faults = list(faults)
        await script.connect()
        words += [uuid.uuid4().hex for _ in range(2)]
        script.send(words[-2])
        await script.run(words[-1])
        assert (recorded(), script.count(words[-2]), links.faults) == (words, 1, []), faults


async def test_an_input_whose_confirmation_is_lost_is_not_repeated(links, script):
    await script.connect()
    await script.run("first")
    links.discards = {"output"}
    script.send("second")
    await until(lambda: "second" in recorded())
    links.discards = set()
    links.cut()
    await script.run("third")
    assert recorded() == ["first", "second", "third"]
    assert list(map(script.count, recorded())) == [1, 1, 1]


async def test_the_input_of_a_client_that_has_left_arrives_once_whichever_step_fails(links, script):
    words = []
    for faults in [*FAULTS, ["attach", "leave"]]:
        # A page of 0.6.0 does not resend after a clean close either.
        for query in ({}, {"regent_resume": uuid.uuid4().hex}):
            links.faults = list(faults)
            await script.connect(**query)
            words.append(uuid.uuid4().hex)
            script.send(words[-1])
            await script.close()
            await until(lambda: words[-1] in recorded() and not links.faults)
    await script.connect()
    await script.run("last")
    assert recorded() == [*words, "last"]


async def test_inputs_keep_their_order_if_a_client_reconnects_during_an_outage(links, script):
    links.is_down = True
    for words in ("ab", "", "cd", "e"):
        await script.connect()
        for word in words:
            script.send(word)
    links.is_down = False
    await script.run("f")
    assert recorded() == list("abcdef")


@pytest.mark.slow
@pytest.mark.parametrize("script", ["terminals"], indirect=True)
async def test_a_reconnect_waits_for_a_slow_earlier_connection_until_it_falls_silent(script):
    await script.connect()
    slow = script.socket
    # It never confirms the close, and its inputs take longer than the 5 s that Tornado allows for that.
    slow.protocol._handle_message = lambda *_: None
    await script.connect()
    script.send("last")
    script.socket = slow
    for word in "abcdefg":
        await asyncio.sleep(1)
        script.send(word)
    await until(lambda: "last" in recorded())
    assert recorded() == [*"abcdefg", "last"]


async def test_a_client_gets_an_error_if_the_outage_lasts_even_after_it_has_left(links, script, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(TIMEOUT, 0.3)
        links.is_down = True
        await script.connect()
        assert "was not delivered" in await script.error(script.send("lost"))
        await script.reading
        script.messages.clear()
        await script.connect()
        request = script.send("left")
        await script.close()
        await script.connect()
        assert "was not delivered" in await script.error(request)
    links.is_down = False
    await script.connect()
    await script.run("later")
    assert recorded() == ["later"]


async def test_an_input_for_a_lost_process_fails_and_does_not_reach_the_next_one(links, script):
    await script.connect()
    await script.run("first")
    links.discards = {"input"}
    request = script.send("lost")
    await until(lambda: links.discarded)
    await lose_process(links, script.id)
    assert "may not have been delivered" in await script.error(request)
    await script.connect()
    await script.run("later")
    assert recorded() == ["first", "later"]
    if script.is_kernel:
        assert [message["content"].get("execution_state") for message in script.messages].count("restarting") == 1


@pytest.mark.parametrize("script", ["terminals"], indirect=True)
async def test_a_page_learns_how_many_inputs_arrived_and_that_its_terminal_was_lost(links, script):
    links.faults = ["hello"]
    await script.connect(regent_resume="page")
    await script.run("first")
    assert script.messages[0] == ["setup", {}]
    script.socket.write_message("invalid")
    await script.close()
    stream, script.marks = script.marks[0]["stream"], []
    await script.connect(regent_resume=f"page.{stream}.0")
    await until(lambda: script.marks)
    assert script.marks[0]["received"] == 2
    await lose_process(links, script.id)
    assert "may not have been delivered" in await script.error(None)


@pytest.mark.parametrize("script", ["kernels"], indirect=True)
async def test_the_request_of_a_server_extension_runs_once_or_fails(links, script, jp_serverapp):
    client = jp_serverapp.kernel_manager.get_kernel(script.id).client()
    client.start_channels()
    links.faults = ["attach", "hello", "input", "output"]
    assert (await client.execute(cell("first"), reply=True, timeout=30))["content"]["status"] == "ok"
    assert links.faults == []
    links.discards = {"input"}
    reply = client.execute(cell("lost"), reply=True, timeout=30)
    await until(lambda: links.discarded)
    await lose_process(links, script.id)
    client.execute(cell("queued"))
    assert "may not have been delivered" in (await reply)["content"]["evalue"]
    client.execute(cell("parting"))
    client.stop_channels()
    await until(lambda: "parting" in recorded())
    assert recorded() == ["first", "queued", "parting"]
