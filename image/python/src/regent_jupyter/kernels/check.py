"""Starts a kernel and runs a cell. A rollout uses this to detect packages or limits that break notebooks."""

import sys
import tempfile

from jupyter_client.manager import KernelManager

TIMEOUT_S = 30


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        manager = KernelManager(transport="ipc", ip=f"{folder}/kernel", connection_file=f"{folder}/kernel.json")
        # The kernelspec names the user's Python, which waits for the share's packages. They must not decide whether an image works.
        if manager.kernel_spec:
            manager.kernel_spec.argv[0] = sys.executable
        manager.start_kernel(cwd=folder, env={"HOME": folder, "LANG": "C.UTF-8"})
        client = manager.client()
        try:
            client.start_channels()
            client.wait_for_ready(timeout=TIMEOUT_S)
            reply = client.execute_interactive("assert 6 * 7 == 42", store_history=False, timeout=TIMEOUT_S)
        finally:
            client.stop_channels()
            manager.shutdown_kernel(now=True)
    if reply["content"]["status"] != "ok":
        print(f"the kernel cannot run a cell: {reply['content'].get('evalue')}", file=sys.stderr)
        return 1
    return 0
