"""Jupyter's requests to the daemon, which no container can reach. They wait in the kernel supervisor until the daemon fetches them."""

import asyncio
import json
from contextlib import closing, suppress

from regent_jupyter.container.tasks import spawn

from . import MAX_LINE_BYTES, SOCKET, files
from .files import Json

NO_DAEMON = {"status": 503, "body": {"message": "The daemon does not respond. Jobs start again when it returns."}}


async def ask_daemon(action: str, request: Json, user: str | None = None) -> Json:
    """Returns the HTTP status and body. The user is no part of the input, which the page controls."""
    with suppress(OSError, ValueError, LookupError):
        reader, writer = await asyncio.open_unix_connection(SOCKET, limit=MAX_LINE_BYTES)
        with closing(writer):
            writer.write(json.dumps({"op": "relay", "action": action, "input": request, "user": user}).encode() + b"\n")
            return json.loads(await reader.readline())["result"]
    return NO_DAEMON


async def follow_rename(source: str, target: str) -> None:
    """The record outlasts an outage of the daemon. The request only makes it read the record now."""
    # The file has been renamed, so that must be reported as a success.
    with suppress(OSError):
        if await asyncio.to_thread(files.record_rename, source, target):
            spawn(ask_daemon("refresh", {}))
