"""What a page is told after a real kernel has crashed below a real supervisor."""

import asyncio
from pathlib import Path

import nbformat
import pytest
from support.released_outputs import start_outputs
from support.served_kernels import CONFIG, Script, until

from regent_jupyter.container.tasks import spawn
from regent_jupyter.kernels.server.registry import registry

SOURCES = ["x = 1", "import os, time\nwhile not os.path.exists('crash'): time.sleep(0.01)\ntime.sleep(0.3); os._exit(1)", "3", "4", "5"]


@pytest.fixture
def jp_server_config(jp_server_config):
    return jp_server_config | CONFIG | {"ServerApp": jp_server_config["ServerApp"] | CONFIG["ServerApp"]}


@pytest.mark.usefixtures("links")
async def test_after_a_crash_the_supervisor_knows_which_cells_never_ran(api, jp_serverapp, jp_ws_fetch):
    nbformat.write(
        nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(code, id=f"c{n}") for n, code in enumerate(SOURCES)]), "n.ipynb"
    )
    start_outputs(jp_serverapp)
    kernel_id = (await api("POST", "sessions", {"path": "n.ipynb", "type": "notebook", "kernel": {}}))["kernel"]["id"]
    await (client := Script("kernels", kernel_id, jp_ws_fetch)).connect()
    await client.execute(SOURCES[0], "c0")
    waits = [spawn(client.execute(code, f"c{n}")) for n, code in enumerate(SOURCES[1:], 1)]
    await until(lambda: registry.state(kernel_id)["activity"] == "busy")
    Path("crash").touch()
    await until(lambda: (registry.state(kernel_id)["process"] or {}).get("isRecovery"))
    for wait in waits:
        wait.cancel()
    await asyncio.wait(waits)

    async def follow(**options):
        return (await api("POST", "regent/outputs/follow", {"path": "n.ipynb", "cursors": {}, **options}))["loss"]

    loss = await follow()
    assert loss["process"]["variables"] == "lost"
    assert [run["fate"] for run in loss["runs"]] == ["finished", "interrupted", "queued", "neverRan", "neverRan"]
    ids = [run["id"] for run in loss["runs"]]
    await api("POST", "regent/outputs/dismiss", {"path": "n.ipynb", "runs": ids[1:]})
    loss = await follow(kernel=kernel_id, suspects=[*ids, "unknown"])
    assert ([run["id"] for run in loss["runs"]], loss["settled"]) == (ids[:1], ids[1:])
    await api("POST", f"kernels/{kernel_id}/restart", {})
    await until(lambda: registry.state(kernel_id)["process"])
    assert (await follow())["runs"] == []
