"""What the daemon's command `kernels list` reports of a real supervisor's kernels and terminals."""

import asyncio
import json

import pytest
from support.served_kernels import CONFIG, Script

from regent_jupyter.kernels import command, link


@pytest.fixture
def jp_server_config(jp_server_config):
    return jp_server_config | CONFIG | {"ServerApp": jp_server_config["ServerApp"] | CONFIG["ServerApp"]}


async def await_listing(kernel, terminal, expected):
    """Other tests' processes may count as background programs."""
    async with asyncio.timeout(30):
        while [work for work in await command.list_work() if work["id"] == kernel or work["id"].endswith(terminal)] != expected:
            await asyncio.sleep(0.05)


@pytest.mark.usefixtures("links")
async def test_a_program_in_a_terminal_is_busy_and_keeps_a_save_from_ending_the_wait(api, jp_ws_fetch, sockets, monkeypatch):
    monkeypatch.setattr(link, "SOCKET", f"{sockets}/supervisor")
    kernel, name = (await api("POST", "kernels", {}))["id"], (await api("POST", "terminals", {}))["name"]
    await (notebook := Script("kernels", kernel, jp_ws_fetch)).connect()
    await notebook.execute("import subprocess; worker = subprocess.Popen(['sleep', '900'])")
    await (terminal := Script("terminals", name, jp_ws_fetch)).connect()
    await terminal.run("first")
    idle, label = {"id": kernel, "notebook": None, "busy": False}, f"sleep in terminal {name}"
    await await_listing(kernel, f"terminal {name}", [idle])

    terminal.socket.write_message(json.dumps(["stdin", "sleep 900\n"]))
    await await_listing(kernel, f"terminal {name}", [idle, {"id": label, "notebook": label, "busy": True, "isProgram": True}])
    await api("DELETE", f"kernels/{kernel}")
    assert (await command.run({"purpose": "save", "timeoutS": 10, "mayWait": True}))["isBusy"]
