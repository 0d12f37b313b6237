"""A save neither runs fork handlers nor depends on threads surviving a fork. A cell can still fork."""

import pytest
from support.checkpoint_kernel import GATE, LOAD, REDUCES, TRUST_NOTEBOOK, listed, until

from regent_checkpoint.store import Store

# Holds the thread after its check for a stop request, so that it clears the wake-up of the next request.
HOLD_HISTORY_THREAD = """
def hold():
    import threading, time
    thread = get_ipython().history_manager.save_thread
    clear, held = thread.save_flag.clear, threading.Event()
    def clear_late():
        held.set()
        while not thread._stopped:
            time.sleep(0.01)
        clear()
    thread.save_flag.clear = clear_late
    while not held.wait(0.01):
        thread.save_flag.set()
hold()
"""


@pytest.mark.parametrize("environment", [{}, {"REGENT_JOB": "report"}], ids=["notebook", "job"])
def test_a_cell_can_fork_when_the_history_thread_misses_its_stop_request(node, environment):
    node.environment = environment
    kernel = node.kernel("from multiprocessing import get_context")
    assert kernel.run(f"{HOLD_HISTORY_THREAD}with get_context('fork').Pool(1) as pool: print(pool.apply(abs, [-42]))").endswith("42\n")


def test_a_save_runs_no_fork_handler_and_can_use_a_thread_pool(node):
    setup = """
import ctypes, string
from concurrent.futures import ThreadPoolExecutor
os.register_at_fork(before=lambda: open("forked", "w"), after_in_child=lambda: open("forked", "w"))
ctypes.CDLL(None)["__register_atfork"](ctypes.CDLL(None).abort, None, None, None)
setattr(string, "_pool", ThreadPoolExecutor(1)); string._pool.submit(int).result()
pooled = Reduces(lambda: (list, (string._pool.submit(range, 2).result(),)))
large = bytearray(20 << 20)
"""
    node.prelude = TRUST_NOTEBOOK
    kernel = node.kernel(LOAD, REDUCES + setup)
    kernel.wait_for_background_save()
    assert listed(kernel.fail_over()) == set()
    assert (kernel.value("pooled, len(large)"), (node.home / "forked").exists()) == (([0, 1], 20 << 20), False)


@pytest.mark.slow
@pytest.mark.parametrize("can_freeze", [True, False])
def test_a_cell_can_change_and_resize_a_buffer_that_is_not_written_yet(node, can_freeze):
    if not can_freeze:
        node.prelude = "import regent_checkpoint.frozen as frozen; frozen._native.clone = lambda *_: -1"
    kernel = node.kernel(LOAD, GATE, "open('hold', 'w'); small = [1]; large = bytearray(b'a' * (20 << 20))")
    kernel.client.execute("large[:] = b'b' * len(large); large.append(0); small.clear(); os.unlink('hold'); time.sleep(600)")
    until(lambda: Store(node.folder, "notebook").read_snapshot().entries.keys() >= ({"large"} if can_freeze else {"small"}))
    assert listed(kernel.fail_over()) == (set() if can_freeze else {"large"})
    assert kernel.value("small") == [1]
    if can_freeze:
        assert kernel.value("large == b'a' * (20 << 20)")
