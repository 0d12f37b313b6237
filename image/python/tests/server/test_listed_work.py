"""What the daemon's command `kernels list` reports of a real supervisor's kernels and terminals."""

import asyncio
import json
from pathlib import Path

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
    await Script("kernels", kernel, jp_ws_fetch).connect()
    await (terminal := Script("terminals", name, jp_ws_fetch)).connect()
    await terminal.run("first")
    idle, label = {"id": kernel, "notebook": None, "busy": False}, f"sleep in terminal {name}"
    await await_listing(kernel, f"terminal {name}", [idle])

    terminal.socket.write_message(json.dumps(["stdin", "sleep 900\n"]))
    await await_listing(kernel, f"terminal {name}", [idle, {"id": label, "notebook": label, "busy": True, "isProgram": True}])
    await api("DELETE", f"kernels/{kernel}")
    assert (await command.run({"purpose": "save", "timeoutS": 10, "mayWait": True}))["isBusy"]


@pytest.mark.usefixtures("links")
async def test_a_program_that_a_finished_cell_has_started_is_busy_but_an_idle_pool_is_not(api, jp_ws_fetch, sockets, monkeypatch):
    monkeypatch.setattr(link, "SOCKET", f"{sockets}/supervisor")
    kernel = (await api("POST", "kernels", {}))["id"]
    await (notebook := Script("kernels", kernel, jp_ws_fetch)).connect()
    idle = {"id": kernel, "notebook": None, "busy": False}

    async def await_programs(*names):
        programs = [{"id": f"{name} in {kernel}", "notebook": f"{name} in {kernel}", "busy": True, "isProgram": True} for name in names]
        await await_listing(kernel, f" in {kernel}", [idle, *programs])

    await notebook.execute("import multiprocessing as mp, subprocess; program = subprocess.Popen(['sleep', '900'])")
    await await_programs("sleep")
    await notebook.execute("program.kill(); pools = [mp.get_context(kind).Pool(1) for kind in ('fork', 'spawn')]")
    await await_programs()
    work = "open('/proc/self/comm', 'wb', 0).write(b'worker')\nwhile True: pass"
    await notebook.execute(f"pools[0].apply_async(exec, [{work!r}])")
    await await_programs("worker")
    await notebook.execute("for pool in pools: pool.terminate()")


@pytest.mark.usefixtures("links")
async def test_a_thread_of_a_finished_cell_is_busy_but_a_daemon_thread_or_an_idle_worker_is_not(api, jp_ws_fetch, sockets, monkeypatch):
    monkeypatch.setattr(link, "SOCKET", f"{sockets}/supervisor")
    kernel = (await api("POST", "kernels", {}))["id"]
    await (notebook := Script("kernels", kernel, jp_ws_fetch)).connect()
    idle, label = {"id": kernel, "notebook": None, "busy": False}, f"a thread in {kernel}"
    await notebook.execute(f"import sys; sys.path.append({str(Path(command.__file__).parents[2])!r})")
    await notebook.execute("%load_ext regent_jupyter.container.kernel_threads")
    await notebook.execute("""
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from threading import Event, Thread
(processes := ProcessPoolExecutor(1)).submit(int).result()
threads, end = ThreadPoolExecutor(1), Event()
Thread(target=Event().wait, daemon=True).start()
Worker = type("Worker", (Thread,), {"__module__": "package"})
Worker(target=end.wait).start()
""")
    for start in ("Thread(target=done.wait).start()", "threads.submit(done.wait)", "Worker(target=lambda: done.wait()).start()"):
        await notebook.execute(f"done = Event(); {start}")
        await await_listing(kernel, f" in {kernel}", [idle, {"id": label, "notebook": label, "busy": True, "isProgram": True}])
        await notebook.execute("done.set()")
        await await_listing(kernel, f" in {kernel}", [idle])
    await notebook.execute("end.set(); processes.shutdown()")
