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
    kernel.wait_for_background_save()
    assert kernel.value("list(get_ipython().history_manager.get_tail(1, include_latest=True))")[0][2].endswith("values = [42]")
    kernel.fail_over()
    assert kernel.value("values") == [42]


@pytest.mark.parametrize("environment", [{}, {"REGENT_JOB": "report"}], ids=["notebook", "job"])
def test_a_cell_can_fork_when_the_history_thread_misses_its_stop_request(node, environment):
    node.environment = environment
    kernel = node.kernel("from multiprocessing import get_context")
    assert kernel.run(f"{HOLD_HISTORY_THREAD}with get_context('fork').Pool(1) as pool: print(pool.apply(abs, [-42]))").endswith("42\n")


@pytest.mark.slow
def test_the_documented_limit_on_openblas_lets_a_thread_compute_during_saves_also_after_a_restore(node):
    compute = """
def compute():
    while True:
        (matrix @ matrix).sum()
threading.Thread(target=compute, daemon=True).start()
"""
    node.environment = {"OPENBLAS_NUM_THREADS": "2"}
    limit = "import os; os.environ['OPENBLAS_NUM_THREADS'] = '1'"
    kernel = node.kernel(LOAD, limit, "import numpy, threading; matrix = numpy.ones((400, 400))")
    for _ in range(2):
        kernel.run(compute)
        for _ in range(5):
            kernel.run("matrix += 1")
        kernel.wait_for_background_save()
        kernel.fail_over()
    assert kernel.value("int(matrix[0, 0])") == 11
