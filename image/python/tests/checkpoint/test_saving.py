"""When snapshots are written, and what a kill before or during one loses."""

import os

import pytest
from support.checkpoint_kernel import GATE, LOAD, listed, until


@pytest.mark.slow
def test_a_large_array_is_restored_and_neither_delays_cells_nor_is_written_twice(node):
    kernel = node.kernel(LOAD, GATE, "import numpy as np; answer = 42; big = np.arange(64 << 17)")
    kernel.wait_for_background_save()
    before = node.chunks()
    assert "saved in the background" in kernel.output + kernel.run("big[0] = -1")
    kernel.wait_for_background_save()
    assert (len(node.chunks()), len(node.chunks().items() - before.items())) == (len(before), 1)
    node.hold.touch()
    kernel.run("x = 1")
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("answer, x, int(big[0]), int(np.sum(big))") == (42, 1, -1, (64 << 16) * ((64 << 17) - 1) - 1)


@pytest.mark.slow
def test_a_kill_in_the_middle_of_a_save_withholds_what_the_unsaved_cells_may_have_changed(node):
    setup = """
direct = [1]; holder = {"a": direct}; indirect = [1]; untouched = [1]; deleted = [1]; number = 1; grown = 1
data = bytearray(5 << 20)
def change(): indirect.append(2)
"""
    kernel = node.kernel(LOAD, setup, GATE)
    kernel.wait_for_background_save()
    node.hold.touch()
    kernel.run("direct.append(2); change(); data[0] = 1; del deleted; number = 2; grown = [2]; new = [1]; import json")
    until(node.held.exists)
    kernel.wait_for_status("saving")
    lost = {"direct", "holder", "indirect", "change", "data", "grown", "new"}
    assert listed(kernel.fail_over()) == lost
    assert kernel.value(f"json.dumps(untouched), number, list(globals().keys() & {lost | {'deleted'}})") == ("[1]", 2, [])
    node.hold.unlink()
    kernel.save()
    kernel.run("indirect = 'mine'\n%recover")
    assert kernel.value("direct, holder['a'] is direct, data[0], grown, indirect") == ([1], True, 0, 1, "mine")
    kernel.run("install_gate()")
    kernel.save()
    node.hold.touch()
    kernel.run("globals()['un' + 'touched'].clear()")
    assert "untouched" in listed(kernel.fail_over())


@pytest.mark.slow
def test_a_large_save_does_not_compete_with_a_short_cell(node):
    chunks = "def chunks(): return set(glob.glob('.regent/variables/*/' + '?' * 64))"
    kernel = node.kernel(LOAD, f"import glob, time; data = bytearray(5 << 20)\n{chunks}")
    kernel.wait_for_background_save()
    # Both cells are queued, as by Run All.
    kernel.client.execute("data[0] = 1; before = chunks(); time.sleep(0.5)")
    kernel.run("time.sleep(2.5); competed = chunks() != before")
    kernel.wait_for_background_save()
    assert listed(kernel.fail_over()) == set()
    assert kernel.value("competed, data[0]") == (False, 1)


@pytest.mark.slow
def test_a_kill_during_a_cell_restores_the_state_before_it_and_a_restart_discards_it(node):
    kernel = node.kernel(LOAD, "import time; steps = [0]; data = bytearray(5 << 20)")
    kernel.wait_for_background_save()
    snapshot = node.folder / "notebook.data/snapshot"
    before = snapshot.read_bytes()
    kernel.run("steps.append(1)")
    kernel.client.execute("%%capture\nsteps.append(2); open('running', 'w'); time.sleep(600)")
    until(lambda: snapshot.read_bytes() != before and (node.home / "running").exists())
    assert "as of the end of cell [3]" in kernel.fail_over()
    assert kernel.value("steps") == [0, 1]
    kernel.kill()
    kernel.start()
    assert (kernel.value("'steps' in globals()"), os.listdir(node.folder)) == (False, [])


@pytest.mark.slow
def test_a_lost_variable_is_in_the_status_at_once_and_can_be_recovered_after_a_reload(node):
    kernel = node.kernel(LOAD, "data = bytearray(1 << 20)", GATE)
    kernel.wait_for_background_save()
    node.hold.touch()
    kernel.run("data[0] = 1")
    kernel.kill()
    node.hold.unlink()
    node.replace_container()
    kernel.start()
    assert "not restored" in kernel.wait_for_status("partial")["data"]
    kernel.run("%reload_ext regent")
    kernel.save()
    kernel.run("%recover data")
    assert kernel.value("len(data), data[0]") == (1 << 20, 0)


@pytest.mark.slow
def test_module_attributes_and_changes_by_asyncio_tasks_are_tracked(node):
    setup = """
import asyncio, string
string.a, string.b = 1, 2
string.c: int = 3
log = []; data = bytearray(5 << 20)
async def work():
    while not os.path.exists("go"): await asyncio.sleep(0.01)
    log.append(1); os.unlink("go")
asyncio.ensure_future(work());
"""
    kernel = node.kernel(LOAD, GATE, setup)
    kernel.wait_for_background_save()
    node.hold.touch()
    kernel.run("open('go', 'w')\nwhile os.path.exists('go'): await asyncio.sleep(0.01)")
    assert "log" in listed(kernel.fail_over())
    assert kernel.value("string.a, string.b, string.c") == (1, 2, 3)
