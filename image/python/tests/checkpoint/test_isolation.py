"""Pickling runs in the kernel. A variable that is slow or crashes costs no other, and the notebook does not notice a save."""

import pytest
from support.checkpoint_kernel import LOAD, REDUCES, TRUST_NOTEBOOK, listed, reasons, until

from regent_checkpoint.store import Store

# Blocks while ~/hold exists.
SLOW = """
def wait():
    open("held", "w").close()
    while os.path.exists("hold"): time.sleep(0.02)
    return list, ("ab",)
"""
ANNOUNCE_WAIT = """
(lambda cls: setattr(cls, "cell_started", lambda *arguments, real=cls.cell_started: open("waiting", "w") and real(*arguments)))(
    __import__("regent_checkpoint.scheduler").scheduler.Scheduler)
"""


@pytest.fixture(autouse=True)
def trust_notebook(node):
    node.prelude = TRUST_NOTEBOOK


def test_a_move_saves_the_other_variables_while_some_hang_and_can_be_interrupted(node):
    node.hold.touch()
    values = "hung = [Reduces(lambda: (list, ())), Reduces(wait)]; also = Reduces(wait); shared = hung[0]; data = {1: 2}"
    kernel = node.kernel(REDUCES + SLOW + values)
    unsaved = kernel.start_move()
    until(lambda: set(unsaved() or ()) == {"hung", "also"})
    kernel.interrupt()
    assert kernel.value("data") == {1: 2}
    assert listed(kernel.fail_over()) == {"hung", "also"}
    assert kernel.value("shared, data") == ([], {1: 2})


@pytest.mark.slow
def test_a_slow_variable_is_kept_and_still_shares_its_objects(node):
    node.hold.touch()
    kernel = node.kernel(REDUCES + SLOW + "slow = [[1], Reduces(wait)]; quick = [slow[0], Reduces(lambda: (list, ()))]")
    unsaved = kernel.start_move()
    until(lambda: set(unsaved() or ()) == {"slow"})
    node.hold.unlink()
    until(lambda: unsaved() == {})
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("slow, slow[0] is quick[0]") == ([[1], ["a", "b"]], True)


def test_a_crash_during_a_move_keeps_what_was_saved_and_names_the_rest(node):
    values = "first = Reduces(lambda: (list, ())); crashes = Reduces(lambda: os._exit(1)); plain = [1]; number = 1"
    kernel = node.kernel(REDUCES + values)
    unsaved = kernel.start_move()
    kernel.wait_for_exit()
    assert unsaved().keys() == {"crashes"}
    # Jupyter restarts the kernel before the container is removed.
    kernel.kill()
    kernel.start(REGENT_RESTORE="1")
    assert listed(kernel.fail_over()) == {"crashes"}
    assert kernel.value("first, plain, number") == ([], [1], 1)


@pytest.mark.slow
def test_a_kernel_that_a_checkpoint_has_crashed_restarts_with_its_variables_once(node):
    kernel = node.kernel(LOAD, REDUCES + "kept = [1]")
    kernel.wait_for_background_save()
    kernel.client.execute("crashes = Reduces(lambda: os._exit(1))")
    kernel.wait_for_exit()
    assert reasons(kernel.restart_after_crash())["crashes"] == "the kernel died while saving it"
    assert kernel.value("kept") == [1]
    kernel.wait_for_background_save()
    kernel.kill()
    kernel.start()
    assert not kernel.value("'kept' in globals()")


@pytest.mark.slow
@pytest.mark.parametrize("is_changed", [False, True])
def test_a_checkpoint_continues_without_a_hung_variable_and_keeps_its_last_value(node, is_changed):
    kernel = node.kernel(LOAD, REDUCES + SLOW + "slow = [Reduces(wait)]; data = []")
    kernel.wait_for_background_save()
    node.hold.touch()
    kernel.run("slow.append(1)" if is_changed else "pass")
    kernel.run("data.append(1)")
    kernel.client.execute("time.sleep(600)")
    until(lambda: (snapshot := Store(node.folder, "notebook").read_snapshot()).head.cell == 4 and "data" in snapshot.entries)
    assert listed(kernel.fail_over()) == ({"slow"} if is_changed else set())
    kernel.run("%recover")
    assert kernel.value("slow, data") == ([["a", "b"]], [1])


@pytest.mark.slow
def test_an_interrupt_stops_a_cell_that_waits_for_the_pickling_of_its_variable(node):
    node.hold.touch()
    kernel = node.kernel(LOAD, REDUCES + SLOW + "slow = Reduces(wait); alias = [slow]")
    kernel.run(ANNOUNCE_WAIT, silent=True)
    kernel.client.execute("alias[0].changed = True", stop_on_error=False)
    until((node.home / "waiting").exists)
    kernel.interrupt()
    assert kernel.client.get_shell_msg()["content"]["ename"] == "KeyboardInterrupt"
    node.hold.unlink()
    assert kernel.run("print(hasattr(slow, 'changed'))") == "False\n"
    assert kernel.save() == {}


@pytest.mark.slow
def test_containers_that_a_thread_keeps_changing_are_saved(node):
    setup = """
import collections, itertools, threading, time
table = dict.fromkeys(range(50_000)); table["self"] = table
others = [set(table), collections.deque(table), collections.defaultdict(list, table), table]
window = list(range(50_000))
def change():
    for n in itertools.count(50_000):
        table[n] = others[2][n] = None; others[0].add(n); others[1].append(n); window[:] = range(n, n + 50_000); time.sleep(0.001)
threading.Thread(target=change, daemon=True).start()
"""
    kernel = node.kernel(setup)
    assert kernel.save_for_move() == {}
    kernel.fail_over()
    assert kernel.value("min(map(len, others)) > 50_000, others[3] is table['self'] is table, others[2]['new']") == (True, True, [])
    assert kernel.value("window[-1] - window[0]") == 49_999


@pytest.mark.slow
def test_an_object_that_needs_the_kernels_thread_is_saved(node):
    setup = "import sqlite3; row = Reduces(lambda db=sqlite3.connect(':memory:'): (list, (db.execute('select 1').fetchone(),)))"
    kernel = node.kernel(REDUCES + setup)
    assert kernel.save_for_move() == {}
    kernel.fail_over()
    assert kernel.value("row") == [1]


@pytest.mark.slow
def test_a_save_prints_nothing_and_keeps_no_object_alive(node):
    setup = """
import gc, numpy, warnings, weakref
gc.disable()
noisy = Reduces(lambda: print("noise") or warnings.warn("noise") or (list, ()))
large = numpy.ones(3 << 20); broken = [large, noisy, (n for n in ())]
"""
    kernel = node.kernel(LOAD, REDUCES + setup)
    until(lambda: kernel.value("not __import__('regent_checkpoint.task').task.running"))
    output = kernel.run("refs = list(map(weakref.ref, [large, noisy])); del large, noisy, broken; print([ref() for ref in refs]); del refs")
    assert ("noise" in kernel.output + output, "[None, None]" in output) == (False, True)


@pytest.mark.slow
def test_a_slow_variable_is_saved_during_a_long_cell_that_does_not_use_it(node):
    node.hold.touch()
    kernel = node.kernel(LOAD, REDUCES + SLOW + "data = [1]; slow = [Reduces(wait), data]")
    kernel.client.execute("data.append(2); os.unlink('hold'); time.sleep(600)")
    until(lambda: kernel.status()["cell"] == 2)
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("slow, slow[1] is data") == ([["a", "b"], [1]], True)


@pytest.mark.slow
@pytest.mark.ci
def test_an_unfinished_move_keeps_what_a_callback_has_changed_since_the_checkpoint(node):
    kernel = node.kernel(LOAD, REDUCES + SLOW + "results = []; holder = [results, Reduces(wait)]")
    kernel.wait_for_background_save()
    kernel.run("results.append(1); open('hold', 'w')", silent=True)
    unsaved = kernel.start_move()
    until(lambda: set(unsaved() or ()) == {"holder"})
    assert (listed(kernel.fail_over()), kernel.value("results")) == ({"holder"}, [1])


@pytest.mark.slow
def test_a_getstate_that_edits_the_live_object_does_not_break_it(node):
    careless = """
class Client:
    def __getstate__(self):
        state = self.__dict__; state["connection"] = None; del state["lock"]
        return state
client = Client(); client.connection, client.lock, client.name = "open", "held", "a"
"""
    kernel = node.kernel(LOAD, careless)
    assert (kernel.save(), kernel.value("vars(client)")) == ({}, {"connection": "open", "lock": "held", "name": "a"})
    kernel.fail_over()
    kernel.wait_for_background_save()
    assert kernel.value("vars(client)") == {"connection": None, "name": "a"}


@pytest.mark.slow
def test_a_raised_recursion_limit_does_not_crash_python_3_10(node, old_launcher):
    node.launcher = old_launcher
    kernel = node.kernel("import sys; sys.setrecursionlimit(10**6); deep = []\nfor _ in range(100_000): deep = [deep]")
    assert kernel.save() == {}


@pytest.mark.slow
def test_pickling_code_that_loops_for_ever_is_stopped(node):
    node.prelude += "import regent_checkpoint.scheduler as scheduler; scheduler.STALL_S = 2"
    spin = "def spin():\n  try:\n    while True: pass\n  finally: open('stopped', 'w')\n"
    kernel = node.kernel(LOAD, REDUCES + spin + "endless = Reduces(spin)")
    assert kernel.wait_for_status("partial") == {"endless": "pickling it made no progress"}
    until((node.home / "stopped").exists)
    until(lambda: kernel.value("not __import__('regent_checkpoint.task').task.running"))
