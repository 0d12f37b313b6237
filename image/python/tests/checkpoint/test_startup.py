"""How checkpoints are turned on and off, and the kinds of kernel that they work in."""

import os
import sys
import sysconfig
import venv
from pathlib import Path

import pytest
from support.checkpoint_kernel import LOAD, TRUST_NOTEBOOK, listed

from regent_jupyter.container.kernel_threads import with_working_threads


@pytest.fixture
def own_environment(node):
    """A virtual environment that has ipykernel, but no cloudpickle. The node's image has that."""
    prefix, site_packages = node.root / "own", f"lib/python3.{sys.version_info.minor}/site-packages"
    venv.create(prefix, symlinks=True)
    (node.root / "opt/jupyter" / site_packages).mkdir(parents=True)
    for entry in Path(sysconfig.get_path("purelib")).iterdir():
        owner = node.root / "opt/jupyter" if entry.name.startswith("cloudpickle") else prefix
        (owner / site_packages / entry.name).symlink_to(entry)
    return prefix, prefix / site_packages


@pytest.mark.slow
def test_a_planned_move_carries_variables_over_once_without_the_extension(node):
    kernel = node.kernel("import sys; sys.argv = ['']; data = [1]; lazy = (n for n in data)")
    assert not node.folder.exists()
    assert list(kernel.save()) == ["lazy"]
    kernel.kill()
    kernel.start(REGENT_RESTORE="1")
    kernel.save()
    assert listed(kernel.fail_over()) == {"lazy"}
    assert (kernel.value("data"), os.listdir(node.folder)) == ([1], [])


def test_every_kernel_reports_its_threads(node):
    kernel = node.kernel("import os, threading")
    pid = kernel.value("os.getpid()")
    kernel.run("done = threading.Event(); threading.Thread(target=done.wait).start()")
    assert with_working_threads([os.getpid(), pid]) == [pid]
    kernel.run("done.set(); [each.join() for each in threading.enumerate() if each.name.endswith('(wait)')]")
    assert with_working_threads([pid]) == []


def test_the_setting_turns_checkpoints_on_until_the_extension_is_unloaded(node):
    node.enable_for_all()
    node.install("expired.pickle", b"")
    os.utime(node.folder / "expired.pickle", (0, 0))
    kernel = node.kernel("data = [1]")
    kernel.wait_for_background_save()
    kernel.fail_over()
    kernel.wait_for_status("saved")
    kernel.run("%unload_ext regent")
    kernel.wait_for_status("off")
    assert (kernel.value("data"), os.listdir(node.folder)) == ([1], ["notebook.pickle"])
    assert kernel.fail_over() + kernel.run("data = [2]") == ""
    assert (kernel.fail_over(), kernel.value("'data' in globals()")) == ("", False)
    kernel.run("moved = [3]")
    kernel.save_for_move()
    assert (listed(kernel.fail_over()), kernel.value("moved")) == (set(), [3])
    assert (kernel.fail_over(), kernel.value("'moved' in globals()"), kernel.status()["state"]) == ("", False, "off")
    assert kernel.run(f"{LOAD}\ndata = [4]") == ""
    assert (listed(kernel.fail_over()), kernel.value("data")) == (set(), [4])


def stop_in_reduce(kernel):
    """Creates the variable `data`, whose pickling code has a breakpoint."""
    kernel.debug("initialize", adapterID="python", pathFormat="path", linesStartAt1=True)
    kernel.debug("attach")
    cell = "class Saved:\n    def __reduce__(self):\n        return Saved, ()\ndata = [Saved()]"
    path = kernel.debug("dumpCell", code=cell)["sourcePath"]
    kernel.debug("setBreakpoints", source={"path": path}, breakpoints=[{"line": 3}])
    kernel.debug("configurationDone")
    kernel.run(cell)


@pytest.mark.slow
def test_saves_continue_under_the_debugger_and_ignore_its_breakpoints(node):
    node.prelude = TRUST_NOTEBOOK
    kernel = node.kernel(LOAD)
    stop_in_reduce(kernel)
    assert kernel.save() == {}
    kernel.run("data.append(2)")
    kernel.wait_for_background_save()
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("type(data[0]) is Saved, data[1]") == (True, 2)


@pytest.mark.slow
def test_a_saving_thread_ignores_breakpoints_although_the_debugger_mistakes_it_for_an_ended_one(node):
    kernel = node.kernel(LOAD)
    stop_in_reduce(kernel)
    # debugpy can leave a record behind when a thread ends, and the next thread gets the same id.
    script = """
import queue, sys, threading
from regent_checkpoint.threads import start_thread
threads, is_reused = queue.Queue(), False
while not is_reused:
    start_thread("ended", lambda: threads.put(threading.current_thread()))
    ended = threads.get()
    ended.join()
    threading._active.setdefault(ended.ident, threading.main_thread())
    sys.monitoring.restart_events()
    start_thread("saving", lambda: threads.put((threading.get_ident(), data[0].__reduce__())))
    ident, reduced = threads.get()
    is_reused = ident == ended.ident
print(reduced == (Saved, ()))
"""
    assert kernel.run(script, silent=True) == "True\n"


@pytest.mark.slow
def test_a_kernel_with_its_own_environment_and_extensions_saves_or_says_why_not(node, own_environment, new_launcher):
    node.enable_for_all()
    prefix, packages = own_environment
    node.launcher = new_launcher(prefix / "bin/python")
    kernel = node.kernel("data = [1]; double = lambda n: 2 * n")
    kernel.run("%reload_ext regent")
    kernel.wait_for_background_save()
    (node.home / ".ipython/profile_default/ipython_config.py").write_text("c.InteractiveShellApp.extensions = ['autoreload']")
    kernel.fail_over()
    assert kernel.value("__import__('sys').prefix, double(data)") == (str(prefix), [1, 1])
    (packages / "cloudpickle.py").write_text("raise RuntimeError('broken')")
    assert "neither saved nor restored" in kernel.fail_over()
    assert "broken" in kernel.wait_for_status("failed")["*"]
    assert kernel.run("pass") == ""
