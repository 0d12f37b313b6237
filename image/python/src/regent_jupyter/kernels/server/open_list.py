"""
The list of open kernels and terminals on the share. It restores those whose container is gone; for the others, the supervisors have the
current record. The first format has `sessions` and `terminals` instead of `processes`, and is only read.
"""

import asyncio
import json
import os
from collections.abc import Callable
from typing import Any

from regent_jupyter.container.share import is_outage
from regent_jupyter.container.tasks import spawn

from ..link import Json

PATH = "/shared/.jupyter/open.json"
RETRY_S = 1


def kernel_record(kernel_id: str, name: str, cwd: str, env: dict[str, str], sessions: list[list[Any]]) -> Json:
    """Builds a kernel's record. A session is its id, path, name and type. `env` has only what differs from the server's environment."""
    return {"id": kernel_id, "kind": "kernel", "name": name, "cwd": cwd, "env": env, "sessions": sessions, "host": None}


def terminal_record(name: str, options: Json) -> Json:
    return {"id": f"terminal/{name}", "kind": "terminal", "name": name, "options": options, "host": None}


def _upgraded(stored: Json, root: str) -> list[Json]:
    kernels: dict[str, Json] = {}
    for session_id, path, name, kind, kernel_id, kernel_name in stored.get("sessions", []):
        cwd = os.path.join(root, os.path.dirname(path.strip("/")))
        env = {"JPY_SESSION_NAME": path if name is None else os.path.join(cwd, name)}
        record = kernels.setdefault(kernel_id, kernel_record(kernel_id, kernel_name, cwd, env, []))
        record["sessions"].append([session_id, path, name, kind])
    return [*kernels.values(), *(terminal_record(name, {}) for name in stored.get("terminals", []))]


def _is_valid(record: Any) -> bool:
    if not isinstance(record, dict):
        return False
    sample = kernel_record("", "", "", {}, []) if record.get("kind") == "kernel" else terminal_record("", {})
    types = {field: type(value) for field, value in sample.items()} | {"host": str | None}
    is_complete = all(field in record and isinstance(record[field], kind) for field, kind in types.items())
    return is_complete and all(isinstance(session, list) and len(session) == 4 for session in record.get("sessions", []))


def _read(root: str) -> list[Json]:
    with open(PATH) as file:
        stored = json.load(file)
    return list(filter(_is_valid, stored["processes"] if "processes" in stored else _upgraded(stored, root)))


async def read(root: str) -> list[Json]:
    """Waits out an outage of the share. A missing or damaged list counts as empty."""
    while True:
        try:
            return await asyncio.to_thread(_read, root)
        except (OSError, ValueError, TypeError, AttributeError) as error:
            if not is_outage(error):
                return []
        await asyncio.sleep(RETRY_S)


def _text(records: list[Json]) -> str:
    return json.dumps({"processes": records})


def _stored_text() -> str:
    try:
        with open(PATH) as file:
            return file.read()
    except (OSError, ValueError):
        return ""


def _write(text: str) -> None:
    with open(f"{PATH}.new", "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
        file.write(text)
    os.replace(f"{PATH}.new", PATH)


class OpenList:
    """Writes one version at a time, in a thread, and retries until the share takes it."""

    def __init__(self, records: Callable[[], list[Json]], reading: asyncio.Future[Any]) -> None:
        self._records = records
        self._reading = reading
        self._written: str | None = None
        self._task: asyncio.Task[None] | None = None

    def update(self) -> asyncio.Task[None]:
        """Starts to update the file, and returns a task that ends when it is current."""
        if self._task is None or self._task.done():
            self._task = spawn(self._catch_up())
        return self._task

    async def _catch_up(self) -> None:
        await self._reading
        if self._written is None:
            # A failover seldom changes the list, and a write costs several times the requests of a read.
            self._written = await asyncio.to_thread(_stored_text)
        while (text := _text(self._records())) != self._written:
            try:
                await asyncio.to_thread(_write, text)
                self._written = text
            except OSError:
                await asyncio.sleep(RETRY_S)
