"""IPython stops its history thread before each fork, and a checkpoint forks after each cell."""

import pytest
from support.checkpoint_kernel import LOAD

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


def test_a_cell_is_saved_when_the_history_thread_misses_its_stop_request(node):
    kernel = node.kernel(LOAD, f"{HOLD_HISTORY_THREAD}values = [42]")
    assert kernel.wait_for_status("saved") == {}
    assert kernel.value("list(get_ipython().history_manager.get_tail(1, include_latest=True))")[0][2].endswith("values = [42]")
    kernel.fail_over()
    assert kernel.value("values") == [42]


@pytest.mark.parametrize("environment", [{}, {"REGENT_JOB": "report"}], ids=["notebook", "job"])
def test_a_cell_can_fork_when_the_history_thread_misses_its_stop_request(node, environment):
    node.environment = environment
    kernel = node.kernel("from multiprocessing import get_context")
    assert kernel.run(f"{HOLD_HISTORY_THREAD}with get_context('fork').Pool(1) as pool: print(pool.apply(abs, [-42]))").endswith("42\n")
