"""Checkpoints that earlier releases wrote. See releases/README.md."""

import inspect
import pickle
import pkgutil
import re

import cloudpickle
import pytest
from support.checkpoint_kernel import LOAD, listed, reasons
from support.checkpoint_notebooks import FOLDER, RELEASES, install_release

from regent_checkpoint.records import Head
from regent_checkpoint.store import Store

# These depend on the image's paths. test/jupyter/features/checkpoint/releases.py restores them there.
PATHS = {"FOLDER", "sys.path", "working directory"}
# Stored pickles call these by name, with positional arguments.
STORED_FUNCTIONS = {
    "arrays.make_array": "stream shape strides dtype is_writable",
    "arrays.make_view": "kind owner offset shape strides dtype is_writable",
    "arrays.set_attributes": "value attributes",
    "arrays.set_index_references": "index references",
    "arrays.set_items": "owner items",
    "definitions.make_cached_function": "function parameters",
    "definitions.make_class": "metaclass name bases attributes",
    "definitions.make_function": "python bytecode source module closure",
    "definitions.make_instance": "cls arguments",
    "definitions.set_cell": "cell state",
    "definitions.set_class": "cls state",
    "definitions.set_dictionary": "value attributes",
    "definitions.set_enum": "cls state",
    "definitions.set_function": "function attributes",
    "pickling.make_dictionary_view": "dictionary method",
}


def restore(node, release):
    """Checks that each variable is either listed as lost or behaves as in the kernel that saved it. Returns the reasons."""
    expected = install_release(node, release)
    head = Store(node.folder, "notebook").read_head()
    variables = {name for name in (*head.constants, *head.modules, *head.objects) if "." not in name}
    kernel = node.kernel("pass")
    lost = reasons(kernel.output)
    assert variables - set(kernel.value("list(globals())")) == variables & lost.keys()
    probes = without(expected, set(lost))
    assert {probe: kernel.probe(probe) for probe in probes} == {probe: expected[probe] for probe in probes}
    assert lost.pop("lazy") == "cannot pickle 'generator' object"
    return {name: reason for name, reason in lost.items() if name not in PATHS}


def without(probes, names):
    """The probes that use none of these variables."""
    return [probe for probe in probes if names.isdisjoint(re.findall(r"(?<![\w.])\w+", probe))]


@pytest.mark.parametrize("name", STORED_FUNCTIONS)
def test_a_function_that_stored_pickles_name_keeps_its_place_and_signature(name):
    function = pkgutil.resolve_name(f"regent_checkpoint.{name}")
    assert f"{function.__module__}.{function.__name__}" == f"regent_checkpoint.{name}"
    assert list(inspect.signature(function).parameters) == STORED_FUNCTIONS[name].split()


def test_each_release_with_format_2_has_a_fixture():
    assert {"0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0"} <= set(RELEASES)


@pytest.mark.parametrize("release", RELEASES)
def test_the_variables_of_a_release_behave_as_in_the_kernel_that_saved_them(node, release):
    assert restore(node, release) == {}


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES)
def test_with_an_older_python_and_pandas_each_variable_of_a_release_is_right_or_has_a_reason(node, old_launcher, release):
    node.launcher = old_launcher
    frames = "frame series renamed indexed numbers shifted days labels kinds"
    code = "price counter up count fib Shape Square square Planet planet Row row"
    assert restore(node, release) == {
        **dict.fromkeys(frames.split(), "it was saved with a newer pandas than 2.3.3"),
        **dict.fromkeys(code.split(), "it was compiled for cpython-313"),
        **dict.fromkeys(["Point", "points"], "it was saved by cpython-313: '_DataclassParams' object has no attribute 'match_args'"),
        "moment": "it was saved by cpython-313: module 'datetime' has no attribute 'UTC'",
        "absent": "it was saved with another version of pandas; 2.3.3 has no _nat_unpickle",
    }


@pytest.mark.slow
@pytest.mark.ci
def test_a_frame_that_pandas_2_saved_is_right_in_pandas_3_or_has_a_reason(node, launcher, old_launcher):
    cell = """
import pandas as pd
frame = pd.DataFrame({"i": [1, 2], "s": ["x", None], "c": pd.Categorical(["u", "v"]), "n": pd.array([1, None])}, index=[10, 20])
series = frame["i"]; indexed = frame.set_index(["i", "c"]); days = pd.date_range("2020", periods=2); daily = pd.Series([1, 2], days)
zoned = pd.Series(pd.to_datetime(["2020"], utc=True))
"""
    probe = "[each.to_csv() for each in (frame, series, indexed, daily)], list(map(str, frame.dtypes)), days.freqstr, str(days.shift(1)[0])"
    node.launcher = old_launcher
    kernel = node.kernel(LOAD, cell)
    assert kernel.save() == {}
    expected = kernel.value(probe)
    node.launcher = launcher
    assert reasons(kernel.fail_over()) == {
        "sys.path": "it belongs to another installation of Python",
        "zoned": f"it was saved with another version of pandas; {kernel.value('pd.__version__')} has no DatetimeTZBlock",
    }
    assert kernel.value(probe) == expected


def test_format_1_is_migrated_and_a_newer_format_is_left_unchanged(node):
    node.install("notebook.pickle", (FOLDER / "releases/format-1.pickle").read_bytes())
    kernel = node.kernel("rate = 5")
    assert "lock" in listed(kernel.output), kernel.output
    probe = "price(10), first, first is second, isinstance(point, Point), point.norm()"
    assert kernel.value(probe) == (50, [21], True, True, 5)
    assert listed(kernel.fail_over()) == set()
    assert kernel.value(probe) == (50, [21], True, True, 5)
    newer = pickle.dumps({"format": 3, "container": "other"})
    node.install("newer.pickle", newer)
    assert "a newer release" in node.kernel(LOAD, "x = [1]", kernel_id="newer").output
    assert (node.folder / "newer.pickle").read_bytes() == newer


@pytest.mark.parametrize(
    ("folder", "is_old", "is_kept"), [("/home/regent", True, False), ("/shared/home", True, True), ("/home/regent", False, True)]
)
def test_a_kernel_that_an_earlier_release_started_in_the_servers_folder_does_not_return_there(folder, is_old, is_kept):
    head = Head(settings={"working directory": cloudpickle.dumps(folder)})
    if is_old:
        del head.unreported
    assert ("working directory" in pickle.loads(pickle.dumps(head)).settings) == is_kept
