"""What a restore does besides loading values: it spares the memory, runs no code unasked, and names what differs."""

import os

import pytest
from support.checkpoint_kernel import listed, reasons, until

from regent_checkpoint import room
from regent_checkpoint.records import LOW_MEMORY


@pytest.fixture(autouse=True)
def by_default(node):
    node.enable_for_all()


def test_none_of_the_users_code_runs_before_the_next_cell(node):
    (node.home / "script.py").write_text("open('runs', 'a').write('i')\nclass Row: pass\nlimit = 1")
    cell = """
import script; from script import Row; row = Row(); script.limit = 2; data = [1]
class Key:
    def __hash__(self): open("runs", "a").write("h"); return 1
keys = {Key()}
"""
    kernel = node.kernel(cell)
    assert kernel.save() == {}
    runs = node.home / "runs"
    assert runs.read_text().count("i") == 1, "a trial load does not import it"
    for _ in range(2):
        kernel.kill()
        runs.write_text("")
        node.replace_container()
        kernel.start()
        kernel.run("print('an editor')", store_history=False)
        assert (kernel.value("data"), kernel.save_for_move(), runs.read_text()) == ([1], {}, "")
    output = kernel.run("print(type(row) is script.Row, script.limit, len(keys))")
    assert (listed(output), output.splitlines()[-2:]) == (
        set(),
        ["regent: imported again, which ran their top-level code: script", "True 2 1"],
    )


def test_what_does_not_fit_in_the_free_memory_waits_for_recover(node):
    kernel = node.kernel("import os; large = bytearray(os.urandom(9 << 20)); small = [1]")
    kernel.wait_for_background_save()
    node.prelude = """
import os, regent_checkpoint.memory as memory
memory.available_bytes = lambda real=memory.available_bytes: 135 << 20 if os.path.exists("tight") else real()
"""
    (node.home / "tight").touch()
    assert reasons(kernel.restart_after_crash()) == {"large": LOW_MEMORY}
    kernel.run("small.append(2)")
    kernel.wait_for_background_save()
    assert reasons(kernel.run("%recover")) == {"large": LOW_MEMORY}
    kernel.run("os.unlink('tight')\n%recover")
    assert kernel.value("len(large), small") == (9 << 20, [1, 2])


def test_autoreload_and_warning_filters_work_as_before_and_other_parts_of_the_session_are_named(node):
    module = node.home / "helper.py"
    module.write_text("def answer(): return 1")
    (node.home / "mine.py").write_text("def load_ipython_extension(shell): pass")
    setup = "import logging, warnings; logging.basicConfig(); warnings.filterwarnings('ignore', 'hush'); from helper import answer"
    kernel = node.kernel("%load_ext autoreload\n%autoreload 2\n%load_ext mine\n%precision 2", setup)
    assert listed(kernel.fail_over()) == {"%load_ext mine", "%precision", "logging configuration"}
    module.write_text("def answer(): return 22")
    os.utime(module, (module.stat().st_mtime + 5,) * 2)
    assert kernel.run("warnings.warn('hush'); print(answer())") == "22\n"


def test_the_largest_checkpoint_makes_room_and_its_status_says_so(node, monkeypatch):
    large = node.kernel("import os; data = os.urandom(1 << 20); small = [1]", kernel_id="large")
    other = node.kernel("import os; data = os.urandom(100_000)", kernel_id="other")
    for kernel in (large, other):
        until(lambda kernel=kernel: kernel.status()["size"])
    assert (large.wait_for_status("saved"), other.wait_for_status("saved"), room.make_room(node.folder)) == ({}, {}, False)
    monkeypatch.setattr(room, "usable_bytes", lambda *_: -1)
    assert room.make_room(node.folder)
    assert (large.status()["problems"], other.status()["state"]) == ({"large variables": room.REASON}, "saved")
    large.run("pass")
    assert large.wait_for_status("saved") == {}
    assert room.make_room(node.folder)
    assert (reasons(large.fail_over()), large.value("small")) == ({"data": room.REASON}, [1])


def test_a_move_saves_restored_variables_again_if_their_copy_was_dropped_before_the_first_cell(node, monkeypatch):
    kernel = node.kernel("import os; data = os.urandom(1 << 20)")
    kernel.wait_for_background_save()
    kernel.kill()
    kernel.start(REGENT_RESTORE="1")
    monkeypatch.setattr(room, "usable_bytes", lambda *_: -1)
    assert (room.make_room(node.folder), kernel.save_for_move()) == (True, {})
    assert (listed(kernel.fail_over()), kernel.value("len(data)")) == (set(), 1 << 20)


def test_what_waits_for_recover_outlasts_a_further_restore(node):
    kernel = node.kernel("import os; large = bytearray(os.urandom(9 << 20)); small = [1]")
    kernel.wait_for_background_save()
    node.prelude = "import regent_checkpoint.memory as memory; memory.available_bytes = lambda: 135 << 20"
    assert reasons(kernel.restart_after_crash()) == {"large": LOW_MEMORY}
    node.prelude = ""
    for _ in range(2):
        kernel.run("small.append(2)")
        kernel.wait_for_background_save()
        assert listed(kernel.fail_over()) == {"large"}
    kernel.run("%recover")
    assert kernel.value("len(large), small") == (9 << 20, [1, 2, 2])


def test_an_import_that_kills_the_kernel_is_skipped_by_its_successor(node):
    module = node.home / "helper.py"
    module.write_text("")
    kernel = node.kernel("import helper; data = [1]")
    kernel.wait_for_background_save()
    module.write_text("import os; os._exit(1)")
    kernel.kill()
    kernel.start(REGENT_RESTORE="1")
    kernel.client.execute("pass")
    kernel.wait_for_exit()
    assert (listed(kernel.restart_after_crash()), kernel.value("data")) == ({"helper"}, [1])


def test_a_checkpoint_that_a_kernel_could_not_read_is_outdated_by_its_cells(node):
    kernel = node.kernel("x = ['old']")
    kernel.wait_for_background_save()
    node.prelude = "import regent_checkpoint.store as store; store.Store.read_header = lambda _: open('/missing/head')"
    kernel.restart_after_crash()
    kernel.run("x = ['new']")
    node.prelude = ""
    assert "x" in listed(kernel.restart_after_crash())
    kernel.run("%recover x")
    assert kernel.value("x") == ["old"]
