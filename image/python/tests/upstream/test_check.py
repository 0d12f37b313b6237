"""The image build's check finds a rename in an upstream package, and names the module of Regent that it affects."""

import subprocess
import sys

import pytest
from ipykernel.kernelapp import IPKernelApp
from IPython.core.history import HistoryAccessor
from jupyter_server.serverapp import ServerApp
from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
from jupyterlab_server import settings_handler
from tornado.web import RequestHandler

from regent_jupyter.server import lab_state
from regent_jupyter.upstream import check
from regent_jupyter.upstream.patch import UnknownVersionError

MANAGER = "jupyter_server.services.kernels.kernelmanager:ServerKernelManager"


@pytest.fixture(autouse=True)
def without_node(monkeypatch):
    """As in the image. Importing JupyterLab would otherwise run yarn."""
    monkeypatch.setenv("PATH", "/nonexistent")


def test_the_packages_of_the_image_have_everything():
    assert check.problems() == []


@pytest.mark.parametrize(
    ("removed", "problem"),
    [
        (
            "jupyter_client.manager.KernelManager._connect_control_socket",
            f"regent_jupyter.kernels.server.kernels: KernelManager overrides _connect_control_socket, which {MANAGER} does not have",
        ),
        (
            "jupyter_server.serverapp.ServerApp.init_httpserver",
            "regent_standby.py: jupyter_server.serverapp:ServerApp has no init_httpserver",
        ),
        (
            "jupyterlab_server.settings_handler.save_settings",
            "regent_jupyter.server.lab_state: jupyterlab_server.settings_handler has no save_settings",
        ),
        (
            "jupyter_server.serverapp.ServerApp.contents_manager_class",
            "jupyter_config.py: jupyter_server.serverapp:ServerApp has no contents_manager_class",
        ),
        (
            "pip._internal.configuration.Configuration",
            "regent_pip.py: module 'pip._internal.configuration' has no attribute 'Configuration'",
        ),
    ],
    ids=["a method", "a method that the standby overrides", "a patch target", "a setting", "a class"],
)
def test_a_renamed_name_is_found(removed, problem, monkeypatch):
    monkeypatch.delattr(removed)
    assert problem in check.problems()


def test_a_renamed_trait_with_a_default_is_found(monkeypatch):
    for owner in AsyncFileContentsManager.__mro__:
        if "checkpoints_class" in vars(owner):
            monkeypatch.delattr(owner, "checkpoints_class")
    assert any("AtomicContentsManager overrides checkpoints_class" in problem for problem in check.problems())


def test_a_renamed_instance_attribute_is_found(monkeypatch):
    monkeypatch.setattr(RequestHandler, "__static_attributes__", tuple({*RequestHandler.__static_attributes__} - {"_new_cookie"}))
    assert check.problems() == ["regent_jupyter.dashboards.handler: tornado.web:RequestHandler has no _new_cookie"]


def test_a_patch_that_upstream_no_longer_calls_is_found(monkeypatch):
    monkeypatch.setattr(settings_handler.SettingsHandler, "put", lambda self: self.write_settings())
    assert check.problems() == [
        "regent_jupyter.server.lab_state: jupyterlab_server.settings_handler:SettingsHandler.put does not call save_settings"
    ]


def test_another_order_of_the_servers_steps_is_found(monkeypatch):
    def initialize(self):
        self.init_configurables(), self.init_server_extensions(), self.load_server_extensions(), self.init_httpserver()

    monkeypatch.setattr(ServerApp, "initialize", initialize)
    [problem] = check.problems()
    assert problem.startswith("regent_standby.py: jupyter_server.serverapp:ServerApp.initialize does not call init_server_extensions, then")


def test_another_order_of_the_kernels_steps_is_found(monkeypatch):
    monkeypatch.setattr(IPKernelApp, "initialize", lambda self: (self.init_sockets(), self.init_connection_file()))
    assert check.problems() == ["regent_jupyter.kernels.spare_app: IPKernelApp.initialize uses init_sockets before init_connection_file"]


def test_a_history_that_ipython_cannot_read_is_found(monkeypatch):
    monkeypatch.setattr(HistoryAccessor, "get_range", lambda *_: [])
    assert check.problems() == ["regent_history.py: IPython does not read the history from its database"]


def test_what_the_checkpoints_lack_is_included(monkeypatch):
    monkeypatch.setattr("regent_checkpoint.upstream.missing", lambda: ["pandas has no Index"])
    assert check.problems() == ["regent_checkpoint: pandas has no Index"]


def test_atomic_settings_are_not_installed_under_a_name_that_nothing_calls(monkeypatch):
    monkeypatch.delattr(settings_handler, "save_settings")
    with pytest.raises(UnknownVersionError, match="jupyterlab_server.settings_handler has no save_settings"):
        lab_state.install()
    assert not hasattr(settings_handler, "save_settings")


@pytest.mark.slow
def test_the_command_prints_the_problems_and_fails():
    code = "import runpy, site; del site.addpackage; runpy.run_module('regent_jupyter.upstream.check', run_name='__main__')"
    result = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (65, "regent_jupyter.packages.hook: site has no addpackage\n")
