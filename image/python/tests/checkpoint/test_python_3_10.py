"""Kernels in users' own environments may run Python 3.10. test_values.py saves and restores there."""

import re
import tomllib
from pathlib import Path

import pytest
from support.checkpoint_kernel import LOAD

ROOT = Path(__file__).resolve().parents[4]


def expand(pattern):
    choices = re.search(r"{(.*)}", pattern)
    patterns = [pattern.replace(choices[0], choice) for choice in choices[1].split(",")] if choices else [pattern]
    return [file for each in patterns for file in ROOT.glob(each)]


def test_the_linters_check_every_module_that_a_kernel_loads_against_python_3_10(node):
    targets = tomllib.loads((ROOT / "ruff.toml").read_text())["per-file-target-version"]
    checked = {file for pattern, version in targets.items() if version == "py310" for file in expand(pattern)}
    kernel = node.kernel(LOAD, "import sys, regent_checkpoint.trial_load")
    files = kernel.value("[module.__file__ for name, module in list(sys.modules.items()) if name.startswith('regent')]")
    loaded = {Path(file).resolve() for file in files}
    assert {file for file in loaded if file.is_relative_to(ROOT / "image/python")} == checked


@pytest.mark.slow
def test_a_kernel_on_python_3_10_loads_every_extension_and_finds_no_stale_mount(node, old_launcher):
    node.enable_for_all()
    node.launcher = old_launcher
    kernel = node.kernel("import sys, threading; from regent_jupyter.container import stale_mount")
    assert kernel.value("sys.version_info[:2]") == (3, 10)
    loaded = kernel.value("get_ipython().extension_manager.loaded")
    assert {"regent", "regent_checkpoint", "regent_history", "regent_jupyter.container.remount"} <= loaded
    assert "regent-remount" in kernel.value("[thread.name for thread in threading.enumerate()]")
    assert kernel.value("stale_mount.stale_target('/proc/self/cwd', stale_mount.mounts())") is None
    assert kernel.wait_for_status("saved") == {}
