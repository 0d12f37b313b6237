"""A package that lacks an internal gives a message, and never a wrong value or a broken kernel."""

import pkgutil

import pytest
from support.checkpoint_kernel import LOAD, listed, reasons

from regent_checkpoint import upstream

FRAMES = "import pandas as pd; frame = pd.DataFrame({'a': [1]}); series = frame['a']; kept = [1]"


def test_the_installed_packages_have_every_internal():
    assert upstream.missing() == []


def test_a_package_that_is_not_installed_is_skipped(monkeypatch):
    monkeypatch.setattr(upstream, "INTERNALS", {"feature": ("not_installed.module", {"internal": lambda _: False})})
    assert upstream.missing() == []


@pytest.mark.parametrize(
    ("path", "report"),
    [
        ("pandas._libs.internals.Block", "pandas: Block"),
        ("pandas._libs.internals.BlockPlacement", "pandas: BlockPlacement.indexer"),
        ("pandas._libs.internals.BlockValuesRefs", "pandas: BlockValuesRefs.add_index_reference"),
        ("pandas._config.config._global_config", "pandas: _global_config"),
        ("pandas._config.config._registered_options", "pandas: _registered_options"),
        ("numpy.random.mtrand._rand", "numpy.random: mtrand._rand"),
        ("matplotlib.rcParamsOrig", "matplotlib: rcParamsOrig"),
        ("IPython.core.history.HistoryManager.input_hist_raw", "IPython: HistoryManager.input_hist_raw"),
        ("IPython.core.inputtransformer2.TransformerManager.transform_cell", "IPython: TransformerManager.transform_cell"),
        ("IPython.InteractiveShell.execution_count", "IPython: InteractiveShell.execution_count"),
        ("comm.base_comm.BaseComm", "comm: base_comm.BaseComm"),
        ("_abc._get_dump", "_abc: _get_dump"),
    ],
)
def test_a_removed_internal_is_reported(monkeypatch, path, report):
    owner, _, name = path.rpartition(".")
    monkeypatch.delattr(pkgutil.resolve_name(owner), name)
    assert report in upstream.missing()


@pytest.mark.parametrize(
    ("path", "value", "report"),
    [
        ("pandas.__version__", "4.0.0", "pandas: a known major version"),
        ("pandas.core.internals.managers.BlockManager.__reduce__", lambda self: (type(self), ()), "pandas: BlockManager.__reduce__"),
        ("pandas.Index._references", property(lambda self: None, lambda self, value: None), "pandas: Index._references"),
        ("IPython.InteractiveShell.init_create_namespaces", lambda self: None, "IPython: InteractiveShell.user_ns_hidden"),
        ("debugpy.__path__", [], "debugpy: pydev_do_not_trace"),
    ],
)
def test_a_changed_internal_is_reported(monkeypatch, path, value, report):
    monkeypatch.setattr(path, value)
    assert report in upstream.missing()


@pytest.mark.slow
def test_the_oldest_environment_has_every_internal(node, old_launcher):
    node.launcher = old_launcher
    assert node.kernel("from regent_checkpoint.upstream import missing").value("missing()") == []


@pytest.mark.slow
def test_frames_are_not_saved_with_a_pandas_that_lacks_an_internal(node):
    kernel = node.kernel(LOAD, f"{FRAMES}\nsetattr(type(series._mgr), '__name__', 'Renamed')")
    problems = kernel.save()
    assert problems.keys() == {"frame", "series"}
    assert problems["series"].endswith("is not supported: it lacks SingleBlockManager")
    assert reasons(kernel.output + kernel.run("pass"), "not saved") == problems
    assert kernel.value("series.tolist()") == [1]
    assert reasons(kernel.fail_over()) == problems
    assert kernel.value("kept") == [1]


@pytest.mark.slow
def test_frames_are_not_restored_into_an_unknown_version_of_pandas(node):
    kernel = node.kernel(LOAD, FRAMES)
    assert kernel.save() == {}
    node.prelude = "import pandas; pandas.__version__ = '4.0.0'"
    reason = "pandas 4.0.0 is not supported: it lacks a known major version"
    assert reasons(kernel.fail_over()) == {"frame": reason, "series": reason}
    assert kernel.value("kept, pd.Series([1]).tolist()") == ([1], [1])


@pytest.mark.slow
def test_settings_are_listed_as_lost_if_their_library_has_changed(node):
    changes = """
import sys, pandas, matplotlib
sys.modules["pandas._config.renamed"] = sys.modules.pop("pandas._config.config")
delattr(pandas._config, "config")
setattr(sys.modules["matplotlib"], "rcParamsOrig", {})
"""
    kernel = node.kernel(LOAD, changes)
    assert {"pandas options", "Matplotlib style"} <= listed(kernel.fail_over())


@pytest.mark.slow
def test_a_change_in_numpy_leaves_no_detached_copy(node):
    setup = """
import numpy as np
from numpy.random import rand
delattr(np.random.mtrand, "_rand")
grid = np.arange(3); windows = np.lib.stride_tricks.as_strided(grid, (2, 2), grid.strides * 2)
setattr(type(windows.base), "__name__", "Renamed")
"""
    kernel = node.kernel(LOAD, setup)
    kernel.wait_for_background_save()
    assert reasons(kernel.fail_over()) == {"rand": f"numpy {kernel.value('np.__version__')} is not supported: it lacks mtrand._rand"}
    assert kernel.probe("grid[1] = 9; windows.tolist()") == "[[0, 9], [9, 2]]"


@pytest.mark.slow
def test_an_ipython_that_lacks_an_internal_gives_one_warning_and_keeps_the_checkpoint(node):
    kernel = node.kernel(LOAD, "kept = [1]")
    kernel.save()
    node.prelude = "from IPython.core.interactiveshell import ExecutionInfo; del ExecutionInfo.raw_cell"
    report = kernel.fail_over()
    assert "neither saved nor restored" in report and "it lacks ExecutionInfo.raw_cell" in report
    assert "ExecutionInfo.raw_cell" in kernel.wait_for_status("failed")["*"]
    assert kernel.run("print(6 * 7)") == "42\n"
    node.prelude = ""
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("kept") == [1]
