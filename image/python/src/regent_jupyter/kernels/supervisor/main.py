"""Entry point of the service `kernels`."""

import asyncio
import json
import logging
import os
import socket
from contextlib import suppress
from pathlib import Path

import regent_remount
from regent_dashboards.links import link_environment
from regent_kernels.link import PORT, SOCKET, tls_context
from regent_kernels.supervisor.service import Service, log

CONFIG = Path("/etc/regent/jupyter_server_config.json")
RETRY_S = 0.2


async def listen_to_other_containers(service: Service) -> asyncio.Server:
    """The daemon installs the address, the base URL and the secret after the container has started."""
    while True:
        with suppress(OSError, ValueError, LookupError):
            jupyter = json.loads(CONFIG.read_bytes())["ServerApp"]
            os.environ.update(link_environment(jupyter.get("base_url", "/")))
            return await asyncio.start_server(service.accept, jupyter["ip"], PORT, ssl=tls_context(socket.gethostname(), is_server=True))
        await asyncio.sleep(RETRY_S)


async def main() -> None:
    logging.basicConfig(format="kernels: %(message)s")
    service = Service()
    regent_remount.watch_container(log)
    async with await asyncio.start_unix_server(service.accept, SOCKET):
        await (await listen_to_other_containers(service)).serve_forever()


asyncio.run(main())
