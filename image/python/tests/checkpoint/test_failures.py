"""Objects, files and processes that fail give a message, and cost no other variable."""

import os

import pytest
from support.checkpoint_kernel import LOAD, KernelDiedError, listed, until

full_run_only = pytest.mark.skipif(os.environ.get("REGENT_TEST_FULL") != "1", reason="runs with --full")


@pytest.mark.slow
def test_an_object_that_cannot_be_saved_or_loaded_gives_a_warning_and_loses_no_other(node):
    broken = """
import os, sys
class Reduces:
    def __init__(self, reduce): self.reduce = reduce
    def __reduce__(self): return self.reduce()
before = [1]
unloadable = Reduces(lambda: (int, ("x",)))
exits_saving = Reduces(lambda: sys.exit(1))
crashes_loading = Reduces(lambda: (os._exit, (1,)))
writes = Reduces(lambda: (open, ("written", "w")))
answer, after = 42, [before]
"""
    kernel = node.kernel(LOAD, broken)
    assert listed(kernel.output, "not saved") == {"unloadable", "exits_saving", "crashes_loading", "writes"}
    assert kernel.save().keys() == {"unloadable", "exits_saving", "crashes_loading"}
    assert listed(kernel.run("pass"), "not saved") == {"unloadable", "exits_saving", "crashes_loading"}
    assert kernel.run("pass") == ""
    until(lambda: kernel.wait_for_status("partial").keys() == {"unloadable", "exits_saving", "crashes_loading"})
    assert not (node.home / "written").exists(), "the trial load has no side effects"
    with pytest.raises(KernelDiedError):
        kernel.fail_over()
    assert listed(kernel.restart_after_crash()) == {"unloadable", "exits_saving", "crashes_loading"}
    assert kernel.value("answer, after, after[0] is before") == (42, [[1]], True)


@pytest.mark.slow
@pytest.mark.ci
def test_an_outage_of_the_share_during_a_save_keeps_the_saved_values(node):
    kernel = node.kernel(LOAD, "import os, errno; data = [os.urandom(1 << 20)]")
    kernel.save()
    outage = """
def listdir(path, real=os.listdir):
    if str(path).endswith(".data"): raise OSError(errno.ENOTCONN, "outage")
    return real(path)
setattr(os, "listdir", listdir)
"""
    kernel.run(outage)
    kernel.wait_for_background_save()
    assert "data" not in listed(kernel.fail_over())
    assert kernel.value("len(data[0])") == 1 << 20


@pytest.mark.slow
def test_corrupt_files_are_reported(node):
    kernel = node.kernel(LOAD, "kept = [1]; answer = 42; data = bytearray(1 << 20)")
    kernel.save()
    kernel.kill()
    for chunk in node.chunks():
        chunk.write_bytes(chunk.read_bytes().replace(bytes(1000), b"x" * 1000))
    assert listed(kernel.start_elsewhere()) == {"data"}
    kernel.kill()
    (node.folder / "notebook.pickle").write_bytes(b"")
    assert {"kept", "answer"} <= listed(kernel.start_elsewhere())
    kernel.run("%recover kept answer")
    assert kernel.value("kept, answer") == ([1], 42)


@pytest.mark.slow
@full_run_only
def test_an_unreadable_checkpoint_is_reported_and_kept(node):
    kernel = node.kernel(LOAD, "data = [1]")
    kernel.save()
    kernel.kill()
    # A link to itself is unreadable even for root.
    aside = node.folder.rename(node.home / "aside")
    node.folder.symlink_to(node.folder)
    assert "cannot read" in kernel.start_elsewhere()
    node.folder.unlink()
    aside.rename(node.folder)
    kernel.run(f"{LOAD}\nother = [2]")
    kernel.kill()
    kernel.start()
    assert kernel.value("data") == [1]


@pytest.mark.slow
@pytest.mark.ci
def test_checkpoints_continue_after_an_interrupt_has_skipped_the_hook_after_a_cell(node):
    interrupt_once = """
def trigger(*arguments):
    del get_ipython().events.trigger
    raise KeyboardInterrupt
get_ipython().events.trigger = trigger
"""
    kernel = node.kernel(LOAD, "steps = [1]")
    kernel.client.execute(interrupt_once, stop_on_error=False)
    kernel.run("steps.append(2)")
    kernel.wait_for_background_save()
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("steps") == [1, 2]


@pytest.mark.slow
def test_an_instance_of_an_unhashable_class_costs_no_other_variable(node):
    setup = """
import string
class Comparable(type):
    def __eq__(cls, other): return cls is other
odd = Comparable("Odd", (), {})(); setattr(string, "_odd", odd); kept = [1]
"""
    kernel = node.kernel(LOAD, setup)
    assert kernel.save_for_move().keys() == {"odd"}
    assert (listed(kernel.fail_over()), kernel.value("kept")) == ({"odd"}, [1])
