"""Writes $OUTPUT.tar.gz and $OUTPUT.json with the Regent of the checkout that it runs in. See README.md."""

import json
import os
import tarfile
from pathlib import Path
from typing import Any

import pytest
from jupyter_client.manager import start_new_async_kernel
from nbformat import v4
from support.released_outputs import Api, open_all, start_outputs

from regent_jupyter.outputs.flusher import Flusher
from regent_jupyter.outputs.merge import code_checksum

ENDLESS = "print('started', flush=True); __import__('time').sleep(600)"
NOTEBOOKS = {
    "pending.ipynb": [
        "import sys; print('你好', flush=True); print('warning', file=sys.stderr, flush=True); 6 * 7",
        "shown = display('first', display_id=True); shown.update({'text/html': '<b>second</b>'}, raw=True)",
        "1 / 0",
    ],
    "merged.ipynb": ["print('merged')"],
    "draft.ipynb": ["print('renamed')"],
    "edited.ipynb": ["print('held back')"],
    "script.ipynb": ["print('from another client')"],
    "lost.ipynb": [ENDLESS],
    "dismissed.ipynb": [ENDLESS],
}


def parts_of(message: dict[str, Any]) -> list[bytes]:
    return [json.dumps(message[part], default=str).encode() for part in ("header", "parent_header", "metadata", "content")]


async def run_unattended(api: Api, path: str, sources: list[str]) -> list[str]:
    """Creates a notebook, and records its cells from a real kernel as the supervisor does. Returns the ids of the runs."""
    notebook = v4.new_notebook(cells=[v4.new_code_cell(source) for source in sources])
    await api("PUT", f"contents/{path}", {"type": "notebook", "content": notebook})
    base = (await api("GET", f"contents/{path}", hash="1"))["hash"]
    kernel, client = await start_new_async_kernel()
    flusher = Flusher(str(kernel.kernel_id), lambda: None)

    async def record(message: dict[str, Any], run_id: str) -> dict[str, Any]:
        """Returns the message's content, or nothing for a late reply to the client's start."""
        if message["parent_header"].get("msg_id") != run_id:
            return {}
        flusher.journal.on_message(message["msg_type"], run_id, parts_of(message))
        await flusher.flush()
        return message["content"]

    for slot, cell in enumerate(notebook.cells):
        hint = None if path == "script.ipynb" else {"path": path, "base": base, "code": code_checksum(notebook), "slot": slot}
        metadata = {"cellId": cell.id, "regent": hint}
        request = client.session.msg("execute_request", {"code": cell.source, "silent": False}, metadata=metadata)
        flusher.journal.on_request("page", parts_of(request), [["session", path, path, "notebook"]])
        flusher.journal.set_connected([])
        client.shell_channel.send(request)
        content = {}
        while content.get("execution_state") != "idle" and "started" not in content.get("text", ""):
            content = await record(await client.get_iopub_msg(), request["msg_id"])
        while cell.source != ENDLESS and "status" not in content:
            content = await record(await client.get_shell_msg(), request["msg_id"])
    client.stop_channels()
    await kernel.shutdown_kernel(now=True)
    return list(flusher.journal.runs.by_id)


async def test_write(api: Api, jp_serverapp: Any, volume: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    runs = {path: await run_unattended(api, path, sources) for path, sources in NOTEBOOKS.items()}
    # Jupyter can stop before it has merged the notebooks that no page has opened.
    monkeypatch.setattr("regent_jupyter.outputs.reconciler.FIRST_MERGE_S", 600)
    start_outputs(jp_serverapp)
    edited = Path("edited.ipynb")
    edited.write_text(edited.read_text().replace("held back", "other code"))
    for path in ("merged.ipynb", "edited.ipynb", "dismissed.ipynb"):
        await api("GET", f"contents/{path}")
    await api("POST", "regent/outputs/dismiss", {"path": "dismissed.ipynb", "runs": runs["dismissed.ipynb"]})
    # A rename needs this folder as a Path, but the fixture sets a string.
    monkeypatch.setattr("regent_jupyter.jobs.files.FOLDER", volume / ".jupyter/jobs")
    await jp_serverapp.contents_manager.rename("draft.ipynb", "报告 1.ipynb")

    output = os.environ["OUTPUT"]
    with tarfile.open(f"{output}.tar.gz", "w:gz") as archive:
        for folder in ("notebooks", ".jupyter/outputs"):
            archive.add(volume / folder, folder)
    Path(f"{output}.json").write_text(json.dumps(await open_all(api), indent=2) + "\n")
