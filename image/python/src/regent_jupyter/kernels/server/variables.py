"""Deletes the checkpoints that nobody wants any longer, and those that stand in the way of users' files."""

import asyncio
from pathlib import PurePosixPath
from typing import Any

from jupyter_server.serverapp import ServerApp

import regent
from regent_checkpoint import room
from regent_jupyter.container.tasks import spawn

from .registry import registry

ROOM_CHECK_EVERY_S = 5


def discard(kernel_id: str) -> None:
    spawn(asyncio.to_thread(regent.discard, kernel_id))


def install(app: ServerApp) -> None:
    async def on_contents_event(logger: Any, schema_id: str, data: dict[str, Any]) -> None:
        """JupyterLab shuts down the kernel of a notebook that it deletes, but other clients leave it running."""
        if data["action"] == "delete":
            deleted = data["path"].strip("/")
            for record in list(registry.records.values()):
                paths = [PurePosixPath(path or "") for _, path, *_ in record.get("sessions", ())]
                if paths and all(path.is_relative_to(deleted) for path in paths):
                    discard(record["id"])

    events: Any = app.event_logger
    events.add_listener(schema_id=app.contents_manager.event_schema_id, listener=on_contents_event)
    app.io_loop.add_callback(_keep_room)


async def _keep_room() -> None:
    while True:
        await asyncio.sleep(ROOM_CHECK_EVERY_S)
        if registry.records:
            await asyncio.to_thread(room.make_room, regent.FOLDER)
