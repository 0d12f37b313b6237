import os
import sys
from contextlib import ExitStack, closing

import pytest
from support.checkpoint_kernel import Launcher, Node

import regent


@pytest.fixture(scope="session")
def launcher():
    with closing(Launcher()) as launcher:
        yield launcher


@pytest.fixture
def new_launcher():
    """Starts a launcher for another Python, or for kernels with another hash seed."""
    with ExitStack() as stack:
        yield lambda python=sys.executable: stack.enter_context(closing(Launcher(python)))


@pytest.fixture(scope="session")
def old_python():
    """Python 3.10 with pandas 2: see requirements-3.10.txt."""
    return os.environ.get("REGENT_TEST_OLD_PYTHON") or pytest.skip("needs Python 3.10: run `node test/support/python/run.ts -m slow`")


@pytest.fixture(scope="session")
def old_launcher(old_python):
    with closing(Launcher(old_python)) as launcher:
        yield launcher


@pytest.fixture
def node(tmp_path, launcher, monkeypatch):
    with closing(Node(tmp_path, launcher)) as node:
        monkeypatch.setattr(regent, "FOLDER", node.folder)
        yield node
