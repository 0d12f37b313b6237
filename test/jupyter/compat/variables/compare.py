"""compare.py LIBRARY: checks for one entry of libraries.toml that a save changes no result, and that it keeps what cloudpickle keeps."""

import sys
import tempfile
import tomllib
from contextlib import closing, suppress
from pathlib import Path

from support.checkpoint_kernel import Launcher, Node, listed
from support.checkpoint_notebooks import outputs_of

CASE = tomllib.loads(Path(__file__).with_name("libraries.toml").read_text())[sys.argv[1]]
# The ballast makes a checkpoint freeze the memory.
SAMPLES = "import numpy as np; np.random.seed(0); X = np.random.default_rng(0).random((200, 4)); y = (X[:, 0] > 0.5).astype(int)"
SAMPLES += "; ballast = np.ones(3 << 20)"
MODULES = "{name: value.__name__ for name, value in list(globals().items()) if type(value) is type(np) and name[0] != '_'}"


def probe(kernel, names):
    return {name: kernel.probe(CASE["probes"][name]) for name in names}


def kept_by_cloudpickle(node, kernel, expected):
    imports = "\n".join(f"import {module} as {name}" for name, module in kernel.value(MODULES).items())
    oracle, kept = node.kernel(SAMPLES, imports, kernel_id="oracle"), set()
    for name in expected:
        with suppress(AssertionError):
            options = {"silent": True, "stop_on_error": False}
            kernel.run(f"open('oracle', 'wb').write(__import__('cloudpickle').dumps({name}))", **options)
            oracle.run(f"{name} = __import__('pickle').load(open('oracle', 'rb'))", **options)
            if probe(oracle, [name])[name] == expected[name]:
                kept.add(name)
    oracle.kill()
    return kept - set(CASE.get("handles", ()))


def compare(node, other_launcher):
    with closing(Node(node.root / "plain", node.launcher)) as other:
        other.environment = node.environment
        plain = other.kernel(SAMPLES)
        shown, expected = outputs_of(plain, CASE["cell"]), probe(plain, CASE["probes"])
    node.enable_for_all()
    kernel = node.kernel(SAMPLES)
    assert (found := outputs_of(kernel, CASE["cell"])) == shown, (found, shown)
    kernel.wait_for_background_save()
    assert (found := probe(kernel, CASE["probes"])) == expected, (found, expected)
    launcher, node.launcher = node.launcher, other_launcher
    kept = kept_by_cloudpickle(node, kernel, expected)
    assert kept, "the entry tests nothing"
    report = kernel.fail_over()
    lost = listed(report)
    assert lost <= expected.keys() - kept, report
    expected = {name: value for name, value in expected.items() if name not in lost}
    assert (found := probe(kernel, expected)) == expected, (found, expected)
    # The probes have used the restored objects, and a planned move now starts without a checkpoint.
    kernel.run("%unload_ext regent")
    assert not (unsaved := kernel.save_for_move()), unsaved
    node.launcher = launcher
    assert not listed(report := kernel.fail_over()), report
    assert (found := probe(kernel, expected)) == expected, (found, expected)
    print(f"kept: {', '.join(expected)}; listed as lost: {', '.join(sorted(lost)) or 'none'}")


with tempfile.TemporaryDirectory() as root, closing(Launcher()) as first, closing(Launcher()) as second:
    with closing(Node(Path(root), first)) as own_node:
        own_node.environment = {"OPENBLAS_NUM_THREADS": "2"}
        compare(own_node, second)
