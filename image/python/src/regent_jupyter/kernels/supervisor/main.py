"""Entry point of the service `kernels`."""

import asyncio
import logging
import os
import socket
from contextlib import suppress

from regent_jupyter import jobs
from regent_jupyter.container import remount
from regent_jupyter.container.settings import jupyter_config
from regent_jupyter.container.tasks import spawn
from regent_jupyter.dashboards.links import link_environment
from regent_jupyter.kernels.link import PORT, SOCKET, tls_context

from .service import Service, log

RETRY_S = 0.2


async def listen_to_other_containers(service: Service) -> asyncio.Server:
    """The daemon installs the address, the base URL and the secret after the container has started."""
    while True:
        with suppress(OSError, ValueError, LookupError):
            jupyter = jupyter_config()["ServerApp"]
            os.environ.update(link_environment(jupyter.get("base_url", "/")))
            return await asyncio.start_server(service.accept, jupyter["ip"], PORT, ssl=tls_context(socket.gethostname(), is_server=True))
        await asyncio.sleep(RETRY_S)


async def serve() -> None:
    logging.basicConfig(format="kernels: %(message)s")
    service = Service()
    remount.watch_container(log)
    spawn(service.disk_guard.run())
    async with (
        await asyncio.start_unix_server(service.accept, SOCKET),
        await asyncio.start_unix_server(service.jobs.accept, jobs.SOCKET, limit=jobs.MAX_LINE_BYTES),
    ):
        await (await listen_to_other_containers(service)).serve_forever()


def main() -> None:
    asyncio.run(serve())
