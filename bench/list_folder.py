"""list_folder.py stock|regent MOUNT COUNT: prints the milliseconds that this contents manager takes to list MOUNT/notebooks/many."""

import asyncio
import json
import os
import sys
import time

from jupyter_client.jsonutil import json_default
from jupyter_server.services.contents.largefilemanager import AsyncLargeFileManager
from regent_jupyter.contents.manager import AtomicContentsManager

# The second mount is below the first, whose lookups must not count.
root = f"/proc/self/fd/{os.open(sys.argv[2], os.O_PATH)}/notebooks"
manager = {"stock": AsyncLargeFileManager, "regent": AtomicContentsManager}[sys.argv[1]](root_dir=root)
start = time.perf_counter()
model = asyncio.run(manager.get("many"))
json.dumps(model, default=json_default)
assert len(model["content"]) == int(sys.argv[3])
print((time.perf_counter() - start) * 1000)
