"""Each `test_` function is one test of checkpoint.test.ts, and runs in a fresh container."""

import os
import pickle
import socket
import sys
from contextlib import suppress
from pathlib import Path

from .harness import FOLDER, HOME, Kernel, equal, kernel_with_memory_limit, listed, mount, own_environment, until

HERE = Path(__file__).parent
LOAD = "%load_ext regent"
# While /tmp/hold exists, a snapshot stops at this variable.
GATE = """
import os, time
class Gate:
    def __reduce__(self):
        while os.path.exists("/tmp/hold"):
            open("/tmp/held", "w").close()
            time.sleep(0.05)
        return Gate, ()
gate = Gate()
"""


def chunks():
    return {path: path.stat().st_mtime_ns for path in FOLDER.glob("*/" + "?" * 64)}


def install(name, data):
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / name).write_bytes(data)
    for path in (FOLDER, FOLDER / name):
        os.chown(path, 1000, 1000)


def test_every_name_behaves_as_in_an_undisturbed_kernel_or_is_listed_as_lost():
    lines = (HERE / "values.txt").read_text().splitlines()
    cells = "\n".join(line for line in lines if not line.startswith(("? ", "! "))).split("\n\n")
    lost = {name for line in lines if line.startswith("! ") for name in line.split()[1:]}
    undisturbed, kernel = Kernel(*cells, kernel_id="undisturbed"), Kernel(LOAD, *cells)
    kernel.wait_for_background_save()
    report = kernel.fail_over()
    assert listed(report) == lost, report
    # Restored values can be saved again.
    kernel.wait_for_background_save()
    report = kernel.fail_over()
    assert not listed(report), report
    names = "set(get_ipython().run_line_magic('who_ls', ''))"
    equal(kernel.value(names) ^ undisturbed.value(names), lost)
    for probe in (line[2:] for line in lines if line.startswith("? ")):
        statements, _, expression = probe.rpartition("; ")
        code = f"{statements}\nprint(repr(({expression})))"
        equal((probe, kernel.run(code, silent=True)), (probe, undisturbed.run(code, silent=True)))


def test_an_object_that_cannot_be_saved_or_loaded_gives_a_warning_and_loses_no_other():
    broken = """
import os, socket
class Reduces:
    def __init__(self, reduce): self.reduce = reduce
    def __reduce__(self): return self.reduce()
def exit_elsewhere(hostname):
    if socket.gethostname() != hostname: os._exit(1)
before = [1]
unloadable = Reduces(lambda: (int, ("x",)))
crashes_saving = Reduces(lambda: os._exit(1))
crashes_loading = Reduces(lambda: (exit_elsewhere, (socket.gethostname(),)))
writes = Reduces(lambda: (open, ("/tmp/written", "w")))
answer, after = 42, [before]
"""
    kernel = Kernel(LOAD, broken)
    kernel.wait_for_background_save()
    equal(listed(kernel.output + kernel.run("pass"), "not saved"), {"unloadable", "crashes_saving"})
    equal(kernel.run("pass"), "")
    until(lambda: kernel.wait_for_status("partial").keys() == {"unloadable", "crashes_saving"})
    assert not Path("/tmp/written").exists(), "the trial load has no side effects"
    with suppress(RuntimeError):
        kernel.fail_over()
    kernel.kill()
    kernel.start()
    equal(listed(kernel.run("pass")), {"unloadable", "crashes_saving", "crashes_loading"})
    equal(kernel.value("answer, after, after[0] is before"), (42, [[1]], True))


def test_a_large_array_is_restored_and_neither_delays_cells_nor_is_written_twice():
    kernel = Kernel(LOAD, GATE, "import numpy as np; answer = 42; big = np.arange(64 << 17)")
    kernel.wait_for_background_save()
    before = chunks()
    assert "saved in the background" in kernel.output + kernel.run("big[0] = -1")
    kernel.wait_for_background_save()
    equal((len(chunks()), len(chunks().items() - before.items())), (len(before), 1))
    Path("/tmp/hold").touch()
    kernel.run("x = 1")
    equal(listed(kernel.fail_over()), set())
    equal(kernel.value("answer, x, int(big[0]), int(np.sum(big))"), (42, 1, -1, (64 << 16) * ((64 << 17) - 1) - 1))


def test_a_kernel_with_an_array_of_1126_MiB_survives_in_2_GiB():
    with kernel_with_memory_limit(2048) as kernel:
        Path("/tmp/hold").touch()
        kernel.run(f"{LOAD}\n{GATE}\nimport numpy as np; big = np.ones(1126 << 17)")
        until(Path("/tmp/held").exists)
        kernel.client.execute("big += 1\nwhile os.path.exists('/tmp/hold'): time.sleep(0.05)")
        assert "running cell" in kernel.wait_for_status("failed")["*"]
        Path("/tmp/hold").unlink()
        kernel.wait_for_background_save()
        equal(listed(kernel.fail_over()), set())
        equal(kernel.value("int(big.sum())"), 2 * (1126 << 17))


def test_a_kill_in_the_middle_of_a_save_withholds_what_the_unsaved_cells_may_have_changed():
    setup = """
direct = [1]; holder = {"a": direct}; indirect = [1]; untouched = [1]; deleted = [1]; number = 1; grown = 1
data = bytearray(5 << 20)
def change(): indirect.append(2)
"""
    kernel = Kernel(LOAD, setup, GATE)
    kernel.wait_for_background_save()
    Path("/tmp/hold").touch()
    kernel.run("direct.append(2); change(); data[0] = 1; del deleted; number = 2; grown = [2]; new = [1]; import json")
    until(Path("/tmp/held").exists)
    kernel.wait_for_status("saving")
    lost = {"direct", "holder", "indirect", "change", "data", "grown", "new"}
    equal(listed(kernel.fail_over()), lost)
    equal(kernel.value(f"json.dumps(untouched), number, list(globals().keys() & {lost | {'deleted'}})"), ("[1]", 2, []))
    Path("/tmp/hold").unlink()
    kernel.save()
    kernel.run("indirect = 'mine'\n%recover")
    equal(kernel.value("direct, holder['a'] is direct, data[0], grown, indirect"), ([1], True, 0, 1, "mine"))
    kernel.save()
    Path("/tmp/hold").touch()
    kernel.run("globals()['un' + 'touched'].clear()")
    assert "untouched" in listed(kernel.fail_over())


def test_a_large_save_does_not_compete_with_a_short_cell():
    kernel = Kernel(LOAD, GATE, "data = bytearray(5 << 20)")
    kernel.wait_for_background_save()
    # Both cells are queued, as by Run All.
    kernel.client.execute("data[0] = 1; open('/tmp/hold', 'w').close(); time.sleep(0.5)")
    kernel.run("time.sleep(2.5); competed = os.path.exists('/tmp/held'); os.unlink('/tmp/hold')")
    kernel.wait_for_background_save()
    equal(listed(kernel.fail_over()), set())
    equal(kernel.value("competed, data[0]"), (False, 1))


def test_a_kill_during_a_cell_restores_the_state_before_it_and_a_restart_discards_it():
    kernel = Kernel(LOAD, "import time; steps = [0]; data = bytearray(5 << 20)")
    kernel.wait_for_background_save()
    snapshot = FOLDER / "notebook.data/snapshot"
    before = snapshot.read_bytes()
    kernel.run("steps.append(1)")
    kernel.client.execute("%%capture\nsteps.append(2); open('/tmp/running', 'w'); time.sleep(600)")
    until(lambda: snapshot.read_bytes() != before and Path("/tmp/running").exists())
    assert "as of the end of cell [3]" in kernel.fail_over()
    equal(kernel.value("steps"), [0, 1])
    kernel.kill()
    kernel.start()
    equal((kernel.value("'steps' in globals()"), os.listdir(FOLDER)), (False, []))


def test_a_lost_variable_is_in_the_status_at_once_and_can_be_recovered_after_a_reload():
    kernel = Kernel(LOAD, "data = bytearray(1 << 20)", GATE)
    kernel.wait_for_background_save()
    Path("/tmp/hold").touch()
    kernel.run("data[0] = 1")
    kernel.kill()
    Path("/tmp/hold").unlink()
    socket.sethostname("elsewhere")
    kernel.start()
    assert "not restored" in kernel.wait_for_status("partial")["data"]
    kernel.run("%reload_ext regent")
    kernel.save()
    kernel.run("%recover data")
    equal(kernel.value("len(data), data[0]"), (1 << 20, 0))


def test_a_full_share_gives_a_warning_and_no_outdated_value():
    mount("share", FOLDER, "tmpfs", "size=16m")
    kernel = Kernel(LOAD, "import os; kept = [1]; changed = [1]; big = os.urandom(20 << 20)")
    equal(kernel.save(), {"big": "not enough free space on the share"})
    kernel.wait_for_status("partial")
    with suppress(OSError):
        (FOLDER / "filler").write_bytes(bytes(16 << 20))
    output = kernel.run("changed.append(2); answer = 42")
    kernel.wait_for_background_save()
    assert "not saved: all variables (No space left on device)" in output + kernel.run("pass")
    equal(kernel.wait_for_status("failed"), {"*": "No space left on device"})
    equal(listed(kernel.fail_over()), {"big", "changed"})
    equal(kernel.value("kept, answer"), ([1], 42))
    (FOLDER / "filler").unlink()
    equal(kernel.save(), {})


def test_an_outage_of_the_share_during_a_save_keeps_the_saved_values():
    kernel = Kernel(LOAD, "import os, errno; data = [os.urandom(1 << 20)]")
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
    equal(kernel.value("len(data[0])"), 1 << 20)


def test_corrupt_files_are_reported():
    kernel = Kernel(LOAD, "kept = [1]; answer = 42; data = bytearray(1 << 20)")
    kernel.save()
    kernel.kill()
    for chunk in chunks():
        chunk.write_bytes(chunk.read_bytes().replace(bytes(1000), b"x" * 1000))
    equal(listed(kernel.start_elsewhere()), {"data"})
    kernel.kill()
    (FOLDER / "notebook.pickle").write_bytes(b"")
    assert {"kept", "answer"} <= listed(kernel.start_elsewhere())
    kernel.run("%recover kept answer")
    equal(kernel.value("kept, answer"), ([1], 42))


def test_an_unreadable_checkpoint_is_reported_and_kept():
    kernel = Kernel(LOAD, "data = [1]")
    kernel.save()
    kernel.kill()
    FOLDER.chmod(0)
    assert "cannot read" in kernel.start_elsewhere()
    FOLDER.chmod(0o700)
    kernel.run(f"{LOAD}\nother = [2]")
    kernel.kill()
    kernel.start()
    equal(kernel.value("data"), [1])


def test_module_attributes_and_changes_by_asyncio_tasks_are_tracked():
    setup = """
import asyncio, string
string.a, string.b = 1, 2
string.c: int = 3
log = []; data = bytearray(5 << 20)
async def work():
    while not os.path.exists("/tmp/go"): await asyncio.sleep(0.01)
    log.append(1); os.unlink("/tmp/go")
asyncio.ensure_future(work());
"""
    kernel = Kernel(LOAD, GATE, setup)
    kernel.wait_for_background_save()
    Path("/tmp/hold").touch()
    kernel.run("open('/tmp/go', 'w')\nwhile os.path.exists('/tmp/go'): await asyncio.sleep(0.01)")
    assert "log" in listed(kernel.fail_over())
    equal(kernel.value("string.a, string.b, string.c"), (1, 2, 3))


def test_a_planned_move_carries_variables_over_once_without_the_extension():
    kernel = Kernel("import sys; sys.argv = ['']; data = [1]; lazy = (n for n in data)")
    assert not FOLDER.exists()
    equal(list(kernel.save()), ["lazy"])
    kernel.kill()
    kernel.start(REGENT_RESTORE="1")
    kernel.save()
    equal(listed(kernel.fail_over()), {"lazy"})
    equal((kernel.value("data"), os.listdir(FOLDER)), ([1], []))


def test_the_setting_turns_checkpoints_on_until_the_extension_is_unloaded():
    Path("/etc/regent/checkpoints").write_text("all")
    install("expired.pickle", b"")
    os.utime(FOLDER / "expired.pickle", (0, 0))
    kernel = Kernel("data = [1]")
    kernel.wait_for_background_save()
    kernel.fail_over()
    kernel.wait_for_status("saved")
    kernel.run("%unload_ext regent")
    kernel.wait_for_status("off")
    equal((kernel.value("data"), os.listdir(FOLDER)), ([1], []))


def test_saves_continue_under_the_debugger_and_ignore_its_breakpoints():
    kernel = Kernel(LOAD)
    kernel.debug("initialize", adapterID="python", pathFormat="path", linesStartAt1=True)
    kernel.debug("attach")
    cell = "class Saved:\n    def __reduce__(self):\n        return Saved, ()\ndata = [Saved()]"
    path = kernel.debug("dumpCell", code=cell)["sourcePath"]
    kernel.debug("setBreakpoints", source={"path": path}, breakpoints=[{"line": 3}])
    kernel.debug("configurationDone")
    kernel.run(cell)
    equal(kernel.save(), {})
    kernel.run("data.append(2)")
    kernel.wait_for_background_save()
    equal(listed(kernel.fail_over()), set())
    equal(kernel.value("type(data[0]) is Saved, data[1]"), (True, 2))


def test_a_kernel_with_its_own_environment_and_extensions_saves_or_says_why_not():
    Path("/etc/regent/checkpoints").write_text("all")
    python, packages = own_environment()
    kernel = Kernel("data = [1]; double = lambda n: 2 * n", python=python)
    kernel.run("%reload_ext regent")
    kernel.wait_for_background_save()
    (HOME / ".ipython/profile_default/ipython_config.py").write_text("c.InteractiveShellApp.extensions = ['autoreload']")
    kernel.fail_over()
    equal(kernel.value("__import__('sys').prefix, double(data)"), ("/tmp/own", [1, 1]))
    (packages / "cloudpickle.py").write_text("raise RuntimeError('broken')")
    assert "neither saved nor restored" in kernel.fail_over()
    assert "broken" in kernel.wait_for_status("failed")["*"]
    equal(kernel.run("pass"), "")


def test_a_save_that_hangs_in_a_fork_handler_gives_a_warning():
    kernel = Kernel(LOAD, "import os, time, regent_checkpoint.attempt as attempt; attempt.STALL_S = 1")
    output = kernel.run("os.register_at_fork(after_in_child=lambda: time.sleep(600)); data = [1]")
    kernel.wait_for_status("failed")
    assert "all variables" in listed(output + kernel.run("pass"), "not saved")


def test_restored_settings_take_effect_although_libc_or_a_library_caches_them():
    setup = """
import locale, os, tempfile, time
os.environ.update(TZ="Asia/Shanghai", LC_ALL="de_DE.UTF-8", TMPDIR=os.getcwd())
time.tzset(); locale.setlocale(locale.LC_ALL, ""); os.umask(0o027)
tempfile.tempdir = None
"""
    kernel = Kernel(LOAD, setup, "del tempfile")
    equal(listed(kernel.fail_over()), set())
    probe = "time.localtime(0).tm_hour, time.tzname[0], f'{1234.5:n}', __import__('tempfile').gettempdir() == os.getcwd(), os.umask(0)"
    equal(kernel.value(probe), (8, "CST", "1.234,5", True, 0o027))


def test_format_1_is_migrated_and_a_newer_format_is_left_unchanged():
    # Release ebfde5d wrote this file.
    install("notebook.pickle", (HERE / "format-1.pickle").read_bytes())
    kernel = Kernel("rate = 5")
    assert "lock" in listed(kernel.output), kernel.output
    probe = "price(10), first, first is second, isinstance(point, Point), point.norm()"
    equal(kernel.value(probe), (50, [21], True, True, 5))
    equal(listed(kernel.fail_over()), set())
    equal(kernel.value(probe), (50, [21], True, True, 5))
    newer = pickle.dumps({"format": 3, "container": "other"})
    install("newer.pickle", newer)
    assert "a newer release" in Kernel(LOAD, "x = [1]", kernel_id="newer").output
    equal((FOLDER / "newer.pickle").read_bytes(), newer)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
