"""
Runs a notebook with and without checkpoints. Both must give the same outputs and files. After a kill, each variable must have the value
that it had without checkpoints, or be listed as lost. A seed reproduces a generated notebook.
"""

import random
import re
from contextlib import closing

import pytest
from support.checkpoint_kernel import GATE, Node, listed
from support.checkpoint_notebooks import outputs_of, read_notebook

HELPER = """
open("effects", "a").write("import\\n")
kept = []
def keep(value): kept.append(value)
def change():
    for value in kept: value.append("helper")
class Record:
    def __init__(self): self.items = []
"""
SETUP = """
import collections, copyreg, io, logging, os, random, sys, threading, warnings, weakref
import numpy as np
def effect(name): open("effects", "a").write(name + "\\n")
def warn(): warnings.warn("shown once")
class Plain:
    def __init__(self): self.items = []
    def __repr__(self): return f"{type(self).__name__}({self.items})"
class State(Plain):
    def __getstate__(self): effect("getstate"); return {"items": list(self.items)}
class Reduce(Plain):
    def __reduce_ex__(self, protocol): effect("reduce"); return Plain, ()
class Registered(Plain): pass
copyreg.pickle(Registered, lambda value: effect("copyreg") or (Plain, ()))
class Watched(Plain):
    def __getattribute__(self, name):
        if name.startswith(("__reduce", "__getstate")): effect(name)
        return super().__getattribute__(name)
class Slotted:
    __slots__ = ("items", "unset")
    def __init__(self): self.items = []
    def __getattr__(self, name): name == "unset" and effect("slot"); raise AttributeError(name)
class Stream(list):
    items = property(lambda self: self)
    def __iter__(self): effect("iter"); return super().__iter__()
class Shown(Plain):
    def __repr__(self): self.items.append("shown"); return "Shown"
class Final(Plain):
    def __del__(self): effect("finalized")
"""
VARIABLES = """
random.seed(0); number = 0; table = collections.defaultdict(list); log = io.StringIO()
a, b, c = [], [], []
x, y, z = Plain(), Plain(), Plain()
"""
# L and M stand for lists, O for an object with `items`, and K for a class.
CELLS = (
    *("L.append(number)", "L = [number]", "L = M", "L = [M]", "O.items = L", "L = O.items", "O.items.append(random.random())"),
    *("O = K()", "O = K(); O.items.append(L)", "O = Final()\nO = Plain(); effect('released')", "proxy = weakref.proxy(x := State())"),
    *("number += 1", "number = len(L)", "pass", "len(L)", "print(number)", "table[number]", "table[0] = L", "shown = [Shown()]\nshown[0]"),
    *("def grow(): L.append('grown')", "grow()", "globals()['L'].append('reflected')", "%time L.append('timed')\n", "1 / 0"),
    *("import helper; helper.keep(L)", "import helper; helper.change()", "import helper; O = helper.Record()"),
    *("logging.getLogger('mine').addHandler(logging.StreamHandler(log))", "logging.getLogger('mine').error('logged')"),
    *("view = array[1:]", "view += 1", "array[0] = number", "array.sum()", "ballast = np.ones(400_000)", "ballast[0] += 1"),
    *("lazy = (item for item in L)", "next(lazy, None) and None", "file = open('out', 'a'); file.write('row')", "file = None"),
    *("timer = threading.Timer(0, L.append, ['timer'])", "timer.start(); timer.join()", "warn()"),
)
CLASSES = ("Plain", "State", "Reduce", "Registered", "Watched", "Slotted", "Stream")
# Describes each value, and which lists are the same object.
PROBE = """(lambda show: {name: show(show, globals()[name], []) for name in
    "a b c x y z number table array view ballast log shown".split() if name in globals()})(
    lambda show, value, seen: "cycle" if id(value) in seen
    else [show(show, each, [*seen, id(value)]) for each in list.copy(value)] if issubclass(type(value), list)
    else show(show, [*value.values()][:9], seen) if type(value) is collections.defaultdict
    else value[:4].tolist() if type(value) is np.ndarray else value.getvalue() if type(value) is io.StringIO
    else value if type(value) in (int, float, str) else show(show, value.items, [*seen, id(value)]))"""


def generate(seed):
    dice = random.Random(seed)
    choices = {"L": "abc", "M": "abc", "O": "xyz", "K": CLASSES}

    def fill(template):
        chosen = {letter: dice.choice(options) for letter, options in choices.items()}
        return re.sub(r"\b[LMOK]\b", lambda found: chosen[found[0]], template)

    return [fill(dice.choice(CELLS)) for _ in range(dice.randrange(30, 60))]


@pytest.fixture
def plain(tmp_path, node, launcher):
    """A node without checkpoints. `node` has them by default."""
    node.enable_for_all()
    with closing(Node(tmp_path / "plain", launcher)) as other:
        for each in node, other:
            (each.home / "helper.py").write_text(HELPER)
        yield other


def files_of(node):
    return {path.name: path.read_bytes() for path in node.home.iterdir() if path.is_file() and path.name not in ("hold", "held")}


def run_on_both(kernels, cells):
    for index, cell in enumerate(cells):
        with_saving, without = (outputs_of(kernel, cell) for kernel in kernels)
        assert with_saving == without, cells[: index + 1]


def check_restore(kernels, cells):
    """Returns the lost names."""
    expected = kernels[1].value(PROBE)
    report = kernels[0].fail_over()
    assert f"as of the end of cell [{len(cells) + 3}]" in report
    lost = listed(report)
    assert kernels[0].value(PROBE) == {name: value for name, value in expected.items() if name not in lost}, (cells, report)
    return lost


def start_both(node, plain):
    # A cell waits for a held save until this deadline.
    node.prelude = f"{GATE}\nimport regent_checkpoint.scheduler as scheduler; scheduler.WAIT_S = 0.2"
    return tuple(each.kernel(SETUP, VARIABLES, "array = np.zeros(4)") for each in (node, plain))


@pytest.mark.parametrize("seed", [*range(4), *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(4, 40))])
def test_a_generated_notebook_runs_as_without_checkpoints_and_no_restored_value_is_stale(node, plain, seed):
    cells, kernels = generate(seed), start_both(node, plain)
    # With an odd seed, the last cells are not saved.
    unsaved = 3 * (seed % 2)
    run_on_both(kernels, cells[: len(cells) - unsaved])
    kernels[0].wait_for_background_save()
    node.hold.touch()
    run_on_both(kernels, cells[len(cells) - unsaved :])
    assert files_of(node) == files_of(plain)
    lost = check_restore(kernels, cells)
    assert unsaved or lost.isdisjoint({"number", "array", "view", "ballast", "log"})


@pytest.mark.parametrize(
    ("handover", "change"),
    [
        ("import helper; helper.keep(a)", "helper.change()"),
        ("import helper; helper.keep(inner := []); a.append(inner); del inner", "from helper import change; change()"),
        ("logging.getLogger('mine').addHandler(logging.StreamHandler(log))", "logging.getLogger('mine').error('logged')"),
        ("get_ipython().events.register('pre_run_cell', lambda _: a.append(1))", "number = 1"),
        ("shown = [Shown()]", "shown[0]"),
        ("pass", "table[1]"),
    ],
    ids=["module", "part", "logging", "event", "repr", "defaultdict"],
)
def test_a_value_that_an_unsaved_cell_changes_indirectly_is_lost_and_an_unrelated_one_is_kept(node, plain, handover, change):
    kernels = start_both(node, plain)
    run_on_both(kernels, [handover])
    kernels[0].wait_for_background_save()
    node.hold.touch()
    run_on_both(kernels, [change])
    lost = check_restore(kernels, [handover, change])
    assert lost and "array" not in lost


def test_cells_of_the_common_libraries_run_as_without_checkpoints_and_their_values_are_restored(node, plain):
    notebook = read_notebook("libraries.txt")
    kernels = node.kernel(), plain.kernel()
    for cell in notebook.cells:
        run_on_both(kernels, [cell])
        kernels[0].wait_for_background_save()
    assert files_of(node) == files_of(plain)
    assert listed(report := kernels[0].fail_over()) == notebook.lost, report
    assert [kernels[0].probe(probe) for probe in notebook.probes] == [kernels[1].probe(probe) for probe in notebook.probes]
