"""A library that the user has replaced with an unknown version loses its adaptation, with a message, and otherwise works."""

import os
import subprocess
import sys

import pytest

from regent_jupyter.packages import layout

HOOKS = "from regent_jupyter.packages import import_hooks; import_hooks.install()\n"
PIP = "import sys; sys.orig_argv = ['python', '-m', 'pip', 'install', 'x']; import regent_jupyter.packages.explain; print('works')"
PIP_INDEX = {"pip/_internal/models/index.py": "class PyPI: simple_url = 'file:///simple'"}


@pytest.fixture
def run(tmp_path):
    """Runs `code` in a new Python, in which `files` hide the installed packages."""

    def run(files, code):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
            (tmp_path / name.partition("/")[0] / "__init__.py").touch()
        env = {"PYTHONPATH": str(tmp_path), "HOME": str(tmp_path), "PIP_CONFIG_FILE": os.devnull, "PIP_INDEX_URL": "file:///simple"}
        return subprocess.run([sys.executable, "-c", code], env=env, capture_output=True, text=True)

    return run


@pytest.mark.parametrize(
    ("module", "source", "use", "lacking"),
    [
        ("jupyter_core.paths", "", "'works'", "SYSTEM_JUPYTER_PATH"),
        (
            "jupyter_core.paths",
            "SYSTEM_JUPYTER_PATH, SYSTEM_CONFIG_PATH = [], []\ndef prefer_environment_over_user(): return 'works'",
            "m.prefer_environment_over_user()",
            "envset",
        ),
        (
            "jupyter_core.paths",
            "SYSTEM_JUPYTER_PATH, SYSTEM_CONFIG_PATH, envset = [], [], None",
            "getattr(m, 'prefer_environment_over_user', 'works')",
            "prefer_environment_over_user",
        ),
        ("asyncssh.connection", "", "'works'", "connect"),
        ("asyncssh.connection", "def connect(address): return address", "m.connect(address='works')", "host"),
        ("paramiko.client", "", "'works'", "SSHClient"),
        ("paramiko.client", "class SSHClient:\n def connect(self, host): return host", "m.SSHClient().connect('works')", "hostname"),
        ("distributed.deploy.ssh", "", "'works'", "SSHCluster"),
        ("distributed.deploy.ssh", "def SSHCluster(hosts): return hosts", "m.SSHCluster('works')", "scheduler_options"),
    ],
)
def test_an_adapter_that_does_not_fit_leaves_the_library_usable(run, module, source, use, lacking):
    result = run({f"{module.replace('.', '/')}.py": source}, f"{HOOKS}import {module} as m; print({use})")
    assert (result.returncode, result.stdout) == (0, "works\n"), result.stderr
    [message] = result.stderr.splitlines()
    assert message.startswith(f"regent: cannot adapt this version of {module.partition('.')[0]}")
    assert lacking in message


@pytest.mark.parametrize(
    "configuration",
    [
        "",
        "class Configuration:\n def __init__(self, isolated): pass\n def load(self): pass",
        "class Configuration:\n _dictionary = {}\n def __init__(self, isolated): raise OSError('unreadable')",
    ],
    ids=["no class", "no attribute", "an error"],
)
def test_an_unknown_pip_runs_after_one_message(run, configuration):
    result = run({**PIP_INDEX, "pip/_internal/configuration.py": configuration}, PIP)
    assert (result.returncode, result.stdout) == (0, "works\n"), result.stderr
    [message] = result.stderr.splitlines()
    assert message.startswith("regent: cannot read the settings of this version of pip")


def test_the_pip_and_jupyter_core_of_the_image_get_no_message(run):
    result = run({}, f"{HOOKS}import jupyter_core.paths\n{PIP}")
    assert (result.stdout, result.stderr) == ("works\n", "")


def test_imports_work_after_one_message_if_the_hook_cannot_inspect_frames(run, tmp_path):
    (tmp_path / "opt/packages/python" / layout.SITE_PACKAGES).mkdir(parents=True)
    start = f"import os, sys; os.environ['REGENT_PACKAGES_ROOT'] = {str(tmp_path)!r}; import regent_jupyter.packages.hook"
    result = run({"first/a.py": "", "second/b.py": ""}, f"{start}; del sys._getframe; import first, second; print('works')")
    assert (result.returncode, result.stdout) == (0, "works\n"), result.stderr
    [message] = result.stderr.splitlines()
    assert message.startswith("regent: cannot check for newly installed packages")
