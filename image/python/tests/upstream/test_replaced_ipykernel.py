"""With any ipykernel, the spare becomes a kernel that has the folder, the environment and the connection file of its order."""

import ast
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import ipykernel
import pytest
from jupyter_client import BlockingKernelClient, write_connection_file

from regent_jupyter.kernels.spare_app import EARLY_NAMES

pytestmark = pytest.mark.slow

TIMEOUT_S = 120
OBSERVE = "[(os := __import__('os')).getcwd(), os.environ['ORDERED'], 'kernels.spare' in open('/proc/self/cmdline').read()]"
EARLY_READ = (r"self\.init_pdb\(\)", "Path(self.connection_file).read_text()")


@pytest.mark.parametrize(
    "edit",
    [None, ("init_connection_file", "init_connection"), EARLY_READ, (r"\bIPKernelApp\b", "KernelApp")],
    ids=["unchanged", "a renamed step", "an earlier use of the connection file", "a renamed class"],
)
def test_a_kernel_starts_as_ordered(edit, tmp_path):
    if edit:
        copy = shutil.copytree(Path(ipykernel.__file__).parent, tmp_path / "packages/ipykernel")
        text, count = re.subn(*edit, (copy / "kernelapp.py").read_text())
        assert count
        (copy / "kernelapp.py").write_text(text)
    (folder := tmp_path / "notebooks").mkdir()
    file, _ = write_connection_file(str(tmp_path / "kernel.json"), ip="127.0.0.1", key=b"key")
    client = BlockingKernelClient(connection_file=file)
    client.load_connection_file()
    order = {"arguments": ["-f", file], "env": {"ORDERED": "yes"}, "cwd": str(folder)}
    env = {"HOME": str(tmp_path), "PYTHONPATH": str(tmp_path / "packages")}
    command = [sys.executable, "-m", "regent_jupyter.kernels.spare"]
    with open(tmp_path / "log", "w") as log, subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=log, stderr=log) as kernel:
        try:
            with kernel.stdin:
                kernel.stdin.write(json.dumps(order).encode())
            client.start_channels(hb=False)
            reply = client.execute("", user_expressions={"it": OBSERVE}, reply=True, timeout=TIMEOUT_S)
        finally:
            client.stop_channels()
            kernel.kill()
    observed = reply["content"]["user_expressions"]["it"]["data"]["text/plain"]
    assert ast.literal_eval(observed) == [str(folder), "yes", edit is None]
    assert ("regent: cannot preload this version of ipykernel" in (tmp_path / "log").read_text()) == (edit is not None)


def test_the_order_of_an_older_ipykernel_is_accepted():
    """The environment of Python 3.10 has ipykernel 7.3, whose `initialize` has one more early step."""
    python = os.environ.get("REGENT_TEST_OLD_PYTHON") or pytest.skip("needs REGENT_TEST_OLD_PYTHON")
    code = "import inspect, ipykernel.kernelapp as m; print(*inspect.unwrap(m.IPKernelApp.initialize).__code__.co_names)"
    names = subprocess.check_output([python, "-c", code], text=True).split()
    assert set(names[: names.index("init_connection_file")]) == EARLY_NAMES
