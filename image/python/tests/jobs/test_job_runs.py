# @tags ci
"""Runs under a real supervisor's job service, with the real runner and kernel."""

import asyncio
import json
import os
import signal
import sys
import threading
import time
from contextlib import suppress

import nbformat
import psutil
import pytest
from nbformat import v4

from regent_jupyter.container import refusals, settings
from regent_jupyter.jobs import files
from regent_jupyter.kernels.supervisor import job_runs
from regent_jupyter.kernels.supervisor.children import Children

SLEEP = "import subprocess, time; print(subprocess.Popen(['sleep', '600'], start_new_session=True).pid, flush=True); time.sleep(600)"
ORDER = {"key": "k", "job": "j", "number": 1, "due": "2026-01-01T06:00:00Z", "notebook": "a/n.ipynb", "result": "results/r.ipynb"}


@pytest.fixture
def run(root, monkeypatch, tmp_path):
    """Runs a notebook of these cells. `meanwhile` is called once it has logged something. Returns the outcome."""
    # With this variable, ipykernel would not capture stderr.
    program = (
        "import os; del os.environ['PYTEST_CURRENT_TEST'];"
        "from pathlib import Path; from regent_jupyter.jobs import files, runner; from regent_jupyter.container import settings;"
        f"files.FOLDER, settings.FOLDER = Path({str(files.FOLDER)!r}), Path({str(settings.FOLDER)!r}); runner.main()"
    )
    monkeypatch.setattr(job_runs, "RUNNER", [sys.executable, "-c", program])
    monkeypatch.setenv("HOME", str(tmp_path))
    (root / "a").mkdir()

    async def supervise(order, meanwhile):
        runs = job_runs.JobRuns(Children(), lambda: asyncio.sleep(0), lambda: None)
        runs.start(order)
        runs.start(order)
        while runs.active:
            if meanwhile and (root / ORDER["result"]).exists() and files.read_log("k", 0)["text"]:
                await meanwhile(runs)
            await asyncio.sleep(0.05)
        return (await runs.report(["k"], []))["k"]

    def execute(*sources, meanwhile=None, parameters=None, timeout_ms=300_000, tags=None, **order):
        if sources:
            cells = [v4.new_code_cell(source, metadata={"tags": [] if index else ["parameters"]}) for index, source in enumerate(sources)]
            for index, tag in (tags or {}).items():
                cells[index].metadata.tags.append(tag)
            nbformat.write(v4.new_notebook(cells=cells), root / ORDER["notebook"])
        return asyncio.run(supervise(ORDER | {"parameters": parameters or {}, "timeoutMs": timeout_ms} | order, meanwhile))

    return execute


def outputs(root):
    return [cell.outputs for cell in nbformat.read(root / ORDER["result"], 4).cells]


def assert_ends(pid):
    with suppress(psutil.NoSuchProcess):
        process = psutil.Process(pid)
        try:
            process.wait(10)
        except psutil.TimeoutExpired:
            status = process.status()
            process.kill()
            assert status == psutil.STATUS_ZOMBIE


def test_a_run_writes_a_copy_and_is_not_repeated_by_another_supervisor(run, root):
    append = "import os; print(region); open('log', 'a').write(os.environ['REGENT_JOB_DUE'])"
    outcome = run("region = ''", append, parameters={"region": '北方 "a"\nb'})
    assert (outcome["status"], outcome["hasResult"]) == ("succeeded", True)
    assert outputs(root)[2][0].text == '北方 "a"\nb\n'
    assert files.read_log("k", 0)["text"].startswith('北方 "a"\nb\n')
    assert [cell.outputs for cell in nbformat.read(root / ORDER["notebook"], 4).cells] == [[], []]
    assert '北方 "a"' in (root / "results/r.html").read_text()
    assert run() == outcome
    assert (root / "a/log").read_text() == ORDER["due"]


COMPUTED = """import datetime as dt, http, numpy
get_ipython().display_formatter.formatters["text/plain"].for_type(str, lambda text, printer, _: printer.text(f"<{text}>"))
n = max(1, 2)
type = numpy.int64(n) > 1
day = dt.date.today()
x = http.HTTPStatus.OK"""
GIVEN = {"n": "5", "type": "false", "day": "2026-01-02", "x": "7"}


@pytest.mark.slow
def test_a_computed_default_gives_its_type_during_the_run(run):
    assert run(COMPUTED, "print([n, type, day, x])", parameters=GIVEN, rulesVersion=2)["status"] == "succeeded"
    warning, values = files.read_log("k", 0)["text"].splitlines()
    assert warning.startswith('Warning: the parameter "x" has no type')
    assert values == "[5, False, datetime.date(2026, 1, 2), '7']"


@pytest.mark.slow
def test_a_job_of_0_5_0_fails_before_its_work_if_a_value_would_change(run, root):
    outcome = run(COMPUTED, "open('ran', 'w'); print([n, type, day, x])", parameters=GIVEN)
    assert outcome["reason"].startswith('cell 1: the parameter "n" is text by the rules of 0.5.0, but a number')
    assert not (root / "a/ran").exists()


@pytest.mark.slow
def test_a_job_of_0_5_0_runs_if_its_values_stay_the_same(run):
    assert run("n = 1; name = 'a'.upper()", "print([n, name])", parameters={"n": "5", "name": "007"})["status"] == "succeeded"
    assert files.read_log("k", 0)["text"] == "[5, '007']\n"


@pytest.mark.slow
def test_a_value_that_does_not_fit_a_computed_default_fails_the_run(run, root):
    outcome = run("n = max(1, 2)", "open('ran', 'w')", parameters={"n": "many"}, rulesVersion=2)
    assert outcome["reason"] == 'cell 1: the parameter "n" must be a number, like its default in the notebook'
    assert not (root / "a/ran").exists()


@pytest.mark.parametrize("text", ["false", pytest.param("No", marks=pytest.mark.slow), pytest.param("off", marks=pytest.mark.slow)])
def test_a_stored_value_that_would_be_true_only_as_text_fails_the_run(run, root, text):
    outcome = run("import os; send = os.getenv('SEND')", "if send: open('sent', 'w')", parameters={"send": text}, rulesVersion=2)
    assert (outcome["status"], (root / "a/sent").exists()) == ("failed", False)
    assert '"send: bool"' in outcome["reason"]


@pytest.mark.slow
def test_a_stored_number_without_a_type_stays_text(run):
    assert run("limit = None", "print([limit])", parameters={"limit": "30"}, rulesVersion=2)["status"] == "succeeded"
    assert files.read_log("k", 0)["text"].endswith("\n['30']\n")


def test_input_fails_at_once_and_the_failure_names_the_cell(run, root):
    outcome = run("x = ''", "input()", "print('never')", parameters={"x": "1"})
    assert outcome["status"] == "failed"
    assert outcome["reason"].startswith("cell 2: StdinNotImplementedError: ")
    assert [len(each) for each in outputs(root)] == [0, 0, 1, 0]


def test_a_cancelled_run_keeps_its_output_and_leaves_no_process(run, root):
    outcome = run(SLEEP, meanwhile=lambda runs: runs.report(["k"], ["k"]))
    assert (outcome["status"], outcome["reason"]) == ("cancelled", "cell 1: it was cancelled")
    assert_ends(int(outputs(root)[0][0].text))
    assert "The run ended in cell 1 of 1: it was cancelled." in text_of(outputs(root)[0])


def test_a_killed_runner_leaves_no_process(run, root):
    async def kill_runner(runs):
        runs.active["k"].child.signal(signal.SIGKILL)

    assert run(SLEEP, meanwhile=kill_runner)["status"] == "failed"
    assert_ends(int(files.read_log("k", 0)["text"]))
    assert "This result is incomplete" in text_of(outputs(root)[0])


def test_an_orphan_that_the_first_scan_misses_is_killed(monkeypatch):
    orphan = psutil.Popen(["sleep", "600"], env=os.environ | {job_runs.KEY_VARIABLE: "missed"})
    scans = [[]]
    children = psutil.Process.children
    monkeypatch.setattr(psutil.Process, "children", lambda self, **options: scans.pop() if scans else children(self, **options))
    job_runs._kill_orphans("missed")
    assert_ends(orphan.pid)


def test_a_check_that_is_given_up_ends_its_process(monkeypatch, root):
    monkeypatch.setattr(job_runs, "RUNNER", ["sh", "-c", f"echo $$ > {root}/pid; exec sleep 600"])

    async def give_up():
        checking = asyncio.create_task(job_runs.JobRuns(Children(), lambda: asyncio.sleep(0), lambda: None).check({}))
        while not (root / "pid").exists() or not (root / "pid").read_text():
            await asyncio.sleep(0.05)
        await asyncio.sleep(0.1)
        checking.cancel()
        await asyncio.wait([checking])

    asyncio.run(give_up())
    assert_ends(int((root / "pid").read_text()))


@pytest.mark.slow
def test_a_run_that_ends_during_a_remount_succeeds(run, root):
    share, away = files.FOLDER.parent.parent, root / "away"

    def remount():
        while not away.exists():
            time.sleep(0.05)
        time.sleep(3)
        away.rename(share)

    threading.Thread(target=remount, daemon=True).start()
    assert run(f"import os; os.rename({str(share)!r}, {str(away)!r}); print('done')")["status"] == "succeeded"
    assert files.read_log("k", 0)["text"] == "done\n"


@pytest.mark.slow
def test_a_missing_notebook_fails(run):
    outcome = run()
    assert (outcome["status"], outcome["reason"]) == ("failed", 'cannot read "a/n.ipynb": No such file or directory')
    assert not outcome["hasResult"]


@pytest.mark.slow
def test_a_run_has_a_timeout(run):
    outcome = run(SLEEP, timeout_ms=3000)
    assert outcome["status"] == "failed"
    assert outcome["reason"].endswith("it exceeded its timeout of 3 s")


@pytest.mark.slow
def test_a_run_is_killed_when_memory_runs_out(run, monkeypatch):
    async def exhaust(_runs):
        monkeypatch.setattr(job_runs, "available_bytes", lambda: 0)

    outcome = run(SLEEP, meanwhile=exhaust)
    assert (outcome["status"], outcome["reason"]) == ("failed", "it was killed because its container ran out of memory")
    assert outcome["hasResult"]


def text_of(outputs):
    return "".join(output.get("text") or "\n".join(output.get("traceback", [])) for output in outputs)


# PyDLL keeps the interpreter's lock, as a crashing extension does, so no thread of the kernel can forward the message.
LAST_WORDS = "import ctypes, os, resource as r; r.setrlimit(r.RLIMIT_CORE, (0, 0)); c = ctypes.PyDLL(None); c.write(2, b'bad block', 9)"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("death", "cause"),
    [
        ("c.abort()", "signal 6 (Aborted)"),
        ("os.kill(os.getpid(), 9)", "signal 9 (Killed), perhaps for lack of memory"),
        ("os._exit(0)", "exit status 0"),
    ],
)
def test_the_result_says_where_and_why_the_kernel_died(run, root, death, cause):
    outcome = run("print('first')", f"{LAST_WORDS}; {death}", "print('never')")
    assert (outcome["status"], outcome["reason"]) == ("failed", f"cell 2: the kernel died with {cause}")
    first, second, third = outputs(root)
    assert (text_of(first), second[-1].output_type, third) == ("first\n", "error", [])
    for text in (text_of(second), files.read_log("k", 0)["text"]):
        assert text.count("bad block") == 1
        assert f"The run ended in cell 2 of 3: the kernel died with {cause}." in text


@pytest.mark.slow
def test_the_result_has_the_stderr_of_a_kernel_that_cannot_start(run, root, tmp_path, monkeypatch):
    (tmp_path / "kernels/python3").mkdir(parents=True)
    spec = '{"argv": ["sh", "-c", "echo no license >&2; exit 7"], "display_name": "", "language": "python"}'
    (tmp_path / "kernels/python3/kernel.json").write_text(spec)
    monkeypatch.setenv("JUPYTER_PATH", str(tmp_path))
    assert run("pass")["reason"] == "the kernel died with exit status 7"
    assert "no license" in text_of(outputs(root)[0])


@pytest.mark.slow
@pytest.mark.parametrize("source", ["sys.exit(0)", "sys.exit()", "raise SystemExit(None)", "exit()"])
def test_a_clean_exit_ends_the_run_as_a_success(run, root, source):
    assert run("import sys, ipywidgets; ipywidgets.IntSlider()", f"print('done'); {source}", "print('never')")["status"] == "succeeded"
    assert [text_of(each) for each in outputs(root)[1:]] == ["done\nThe notebook exited in cell 2 of 3.\n", ""]
    assert "widgets" in nbformat.read(root / ORDER["result"], 4).metadata


@pytest.mark.slow
@pytest.mark.parametrize(("source", "value"), [("sys.exit(2)", "2"), ("sys.exit('no data')", "no data"), ("exit(1)", "1")])
def test_any_other_exit_fails(run, root, source, value):
    outcome = run("import sys", source, "print('never')")
    assert (outcome["status"], outcome["reason"]) == ("failed", f"cell 2: SystemExit: {value}")
    assert outputs(root)[2] == []


@pytest.mark.slow
def test_a_report_that_cannot_be_written_leaves_the_result_and_the_users_file(run, root):
    (root / "results").mkdir()
    (root / "results/r.html").write_text("mine")
    assert run("import os; status = os.system('echo done >&2')")["status"] == "succeeded"
    assert text_of(outputs(root)[0]) == "done\n"
    assert (root / "results/r.html").read_text() == "mine"
    assert "The report could not be created" in files.read_log("k", 0)["text"]


@pytest.mark.slow
def test_a_runner_that_is_killed_during_the_conversion_has_still_succeeded(run, root, monkeypatch):
    crash = "import os; from regent_jupyter.reports import convert; convert.to_html = lambda *_: os.kill(os.getpid(), 9);"
    monkeypatch.setattr(job_runs, "RUNNER", [*job_runs.RUNNER[:2], crash + job_runs.RUNNER[2]])
    assert run("print('done')")["status"] == "succeeded"
    assert text_of(outputs(root)[0]) == "done\n"
    assert not (root / "results/r.html").exists()
    # If the whole container dies, the supervisor stores no outcome.
    (files.FOLDER / "runs/k.outcome").unlink()
    assert files.settle("k")["status"] == "succeeded"


@pytest.mark.slow
def test_a_secret_reaches_neither_the_reason_nor_the_log_the_result_or_the_report(run, root):
    (settings.FOLDER / "secrets").write_bytes(b"PASSWORD=correct-horse\0")
    outcome = run("import os; p = 'correct' + '-horse'; print('a', p); os.write(2, p.encode()); raise ValueError(p)")
    for text in (
        outcome["reason"],
        files.read_log("k", 0)["text"],
        *((root / f"results/r.{kind}").read_text() for kind in ("ipynb", "html")),
    ):
        assert "ValueError" in text
        assert "correct-horse" not in text


def test_the_reason_names_what_egress_blocked_even_after_a_long_error(run):
    hint = f"{refusals.BLOCKED} db.test is not listed"
    reason = run(f"import sys; print({hint!r}, file=sys.stderr); raise OSError('x' * 999)")["reason"]
    assert reason.startswith("cell 1: OSError: xxx")
    assert reason[:300].endswith("x (Blocked by Regent's egress setting: db.test is not listed)")


def test_an_error_in_a_script_fails_the_run_unless_its_cell_expects_it(run, root):
    (root / "a/load.py").write_text("raise ValueError('no data')")
    outcome = run("%run load.py", "%run load.py", "print('never')", tags={0: "raises-exception"})
    assert (outcome["status"], outcome["reason"], outputs(root)[2]) == ("failed", "cell 2: ValueError: no data", [])


@pytest.mark.slow
@pytest.mark.parametrize(
    "source",
    [
        "import ipywidgets; ipywidgets.interact(lambda x: 1 / 0, x=1)",
        "class A:\n    def _repr_html_(self): 1 / 0\ndisplay(A())",
        "get_ipython().run_cell('1 / 0'); exit()",
    ],
)
def test_any_error_that_stays_visible_fails_the_run(run, source):
    cleared = "import IPython.display as d; get_ipython().run_cell('[][0]'); d.clear_output()"
    assert run(cleared, source)["reason"] == "cell 2: ZeroDivisionError: division by zero"


def test_the_reason_is_the_error_of_a_value_that_cannot_be_displayed(run):
    styled = "import pandas as pd; pd.DataFrame({'margin': [1.5, 'n/a']}).style.format('{:.1f}')"
    assert run(styled)["reason"] == "cell 1: ValueError: Unknown format code 'f' for object of type 'str'"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("class A:\n    def __repr__(self): raise KeyError\nA()", "KeyError"),
        ("class A:\n    def _repr_html_(self): 1 / 0\ndisplay(A()); [][0]", "IndexError: list index out of range"),
        ("get_ipython().set_custom_exc((OSError,), lambda *_, **__: ['hidden']); raise OSError('no file')", "OSError: no file"),
    ],
)
def test_the_reason_is_the_error_that_ended_the_cell_and_not_an_earlier_one(run, source, reason):
    assert run("1 / 0", source, tags={0: "raises-exception"})["reason"] == f"cell 2: {reason}"


# Its cells are JSON: what to print, the error to show, and the reply.
SCRIPTED_KERNEL = """
import json
from ipykernel.kernelapp import IPKernelApp
from ipykernel.kernelbase import Kernel
class Scripted(Kernel):
    implementation = implementation_version = banner = ""
    language_info = {"name": "other"}
    async def do_execute(self, code, *_, **__):
        text, shown, reply = json.loads(code)
        self.send_response(self.iopub_socket, "stream", {"name": "stdout", "text": text})
        if shown:
            self.send_response(self.iopub_socket, "error", shown)
        return {"status": "error", "execution_count": 1, **(shown if reply is None else reply)}
IPKernelApp.launch_instance(kernel_class=Scripted)
"""


def error(ename, evalue, *traceback):
    return {"ename": ename, "evalue": evalue, "traceback": traceback}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cell", "reason"),
    [
        (["ok\r\nls: no correct-horse\r\n", error("", "2"), None], "exit status 2 after: ls: no ***"),
        (["", error("", "1"), None], "exit status 1"),
        (["", error("ERROR", "Error in f(): no data\n", "Error in f(): no data\n"), None], "ERROR: Error in f(): no data"),
        (["", error("TypeError", "x is null"), {}], "TypeError: x is null"),
        (["", error("", "", "\x1b[31mundefined: x\x1b[0m", ""), None], "undefined: x"),
        (["", None, error("Error", "only in the reply")], "Error: only in the reply"),
        (["", None, {}], "the kernel reported an error"),
    ],
    ids=["Bash", "silent Bash", "R", "bare reply", "only a traceback", "not shown", "nothing"],
)
def test_the_reason_is_readable_in_any_language(run, root, tmp_path, monkeypatch, cell, reason):
    (settings.FOLDER / "secrets").write_bytes(b"PASSWORD=correct-horse\0")
    (tmp_path / "kernels/python3").mkdir(parents=True)
    spec = {"argv": [sys.executable, "-c", SCRIPTED_KERNEL, "-f", "{connection_file}"], "display_name": "", "language": "other"}
    (tmp_path / "kernels/python3/kernel.json").write_text(json.dumps(spec))
    monkeypatch.setenv("JUPYTER_PATH", str(tmp_path))
    assert run(json.dumps(cell))["reason"] == f"cell 1: {reason}"


def test_a_parameter_without_effect_fails_the_run_before_any_cell(run, root):
    outcome = run("region = 'all'", "open('ran', 'w').write(region)", parameters={"regoin": "north"}, rulesVersion=2)
    assert (outcome["status"], (root / "a/ran").exists()) == ("failed", False)
    assert outcome["reason"].endswith('Did you mean "region"?')


@pytest.mark.slow
def test_a_warning_is_masked_and_outlasts_the_container(run, root):
    (settings.FOLDER / "secrets").write_bytes(b"PASSWORD=correct-horse\0")
    (root / "a/load.py").write_text("raise ValueError('correct-horse')")
    outcome = run("import sys\n!{sys.executable} load.py || true")
    assert (outcome["status"], outcome["warnings"]) == ("succeeded", ["cell 1: a shell command printed an exception: ValueError: ***"])
    (files.FOLDER / "runs/k.outcome").unlink()
    assert files.settle("k")["warnings"] == outcome["warnings"]


# A kernel that is told to shut down has 2.5 s.
EXPORT = """import concurrent.futures as f, multiprocessing.pool, pathlib, sys, threading, time
def export():
    time.sleep(3); pathlib.Path("out.csv").write_text("all"); print("exported")"""


@pytest.mark.parametrize(
    "source",
    [
        "pool = f.ThreadPoolExecutor(); pool.submit(export)",
        *(
            pytest.param(source, marks=pytest.mark.slow)
            for source in (
                "pool = f.ProcessPoolExecutor(2); pool.submit(export)",
                "pool = multiprocessing.pool.ThreadPool(); pool.apply_async(export)",
                "manager = multiprocessing.Manager(); multiprocessing.Process(target=export).start()",
                "threading.Timer(1, lambda: f.ThreadPoolExecutor().submit(export)).start(); sys.exit()",
                "threading.Thread(target=export).start(); exit()",
                "import asyncio\nasync def later(): await asyncio.sleep(3); export()\nasyncio.create_task(later())",
                "import subprocess; subprocess.Popen('sleep 4; printf all > out.csv; echo exported >&2', shell=True)",
            )
        ),
    ],
)
def test_background_work_finishes(run, root, source):
    outcome = run(EXPORT, source)
    assert (outcome["status"], outcome.get("warnings"), (root / "a/out.csv").read_text()) == ("succeeded", None, "all")
    assert "exported" in text_of(outputs(root)[1])


@pytest.fixture
def short_wait(run, monkeypatch):
    shorten = "from regent_jupyter.jobs import runner; runner.THREAD_WAIT_S = 2;"
    monkeypatch.setattr(job_runs, "RUNNER", [*job_runs.RUNNER[:2], shorten + job_runs.RUNNER[2]])


KILLED = "background work was killed, because it had not ended 2 s after the last cell:"
IMPORTS = """import asyncio, concurrent.futures as f, logging, multiprocessing.pool, os, subprocess, sys, threading, time
def fail(*_): raise KeyError("a")
async def fail_later(): fail()"""
# Each source with its reason. The first four are the ones that CI runs.
FAILURES = {
    "threading.Thread(target=fail).start()": "a thread failed: KeyError: 'a'",
    "!{sys.executable} load.py": "a script failed: ValueError: no data",
    "subprocess.Popen(['sleep', '999'])": f"{KILLED} sleep",
    "!{sys.executable} load.py 2>&1 | tee log": "a script failed: ValueError: no data",
    "%%capture\nthread = threading.Thread(target=fail, daemon=True); thread.start(); thread.join()": "a thread failed: KeyError: 'a'",
    "%%capture\n!{sys.executable} -c 'print(1'": "a script failed: SyntaxError: '(' was never closed",
    "!{sys.executable} load.py | cat && echo done": "a script failed: ValueError: no data",
    "!{sys.executable} load.py; echo done": "a script failed: ValueError: no data",
    "!{sys.executable} load.py >log 2>&1": "a script failed: it exited with status 1, and its errors were redirected",
    "!{sys.executable} -m absent": "a script failed: No module named absent",
    "f.ThreadPoolExecutor().map(fail, [1, 2])": "a background task failed: KeyError: 'a'",
    "pool = multiprocessing.pool.ThreadPool(1); pool.apply_async(fail)": "a background task failed: KeyError: 'a'",
    "task = asyncio.create_task(fail_later())": "a background task failed: KeyError: 'a'",
    "child = multiprocessing.Process(target=fail); child.start(); child.join()": "a child process failed: KeyError: 'a'",
    "subprocess.Popen('exit 3', shell=True)": "a background program failed: exit 3 exited with status 3",
    "threading.Thread(target=time.sleep, args=[999], name='poller').start()": f"{KILLED} poller",
    "task = asyncio.create_task(asyncio.sleep(999))": f"{KILLED} the asyncio task sleep",
    "%%bash --bg\nsleep 999": f"{KILLED} a script with --bg",
    "os.system('sleep 999 &'); time.sleep(0.2)": f"{KILLED} sleep",
}


@pytest.fixture
def bash(monkeypatch):
    monkeypatch.setenv("SHELL", "/bin/bash")


@pytest.mark.usefixtures("bash")
@pytest.mark.parametrize("source", [pytest.param(each, marks=[] if k < 4 else pytest.mark.slow) for k, each in enumerate(FAILURES)])
def test_background_work_that_fails_or_is_killed_fails_the_run(run, root, short_wait, source):
    (root / "a/load.py").write_text("raise ValueError('no data')")
    outcome = run(IMPORTS, source, "pass")
    assert (outcome["status"], outcome["reason"]) == ("failed", f"cell 2: {FAILURES[source]}")
    assert FAILURES[source] in text_of(outputs(root)[1])
    assert not (files.FOLDER / "runs/k.success").exists()


@pytest.mark.slow
def test_a_cell_that_expects_errors_may_leave_failed_and_unfinished_work(run, root, short_wait):
    (root / "a/load.py").write_text("raise ValueError('no data')")
    outcome = run(IMPORTS, *FAILURES, "pass", tags=dict.fromkeys(range(1, len(FAILURES) + 1), "raises-exception"))
    assert outcome["status"] == "succeeded", outcome
    assert all(KILLED in warning for warning in outcome["warnings"])


HANDLED = """def logged():
    try: fail()
    except KeyError: logging.exception("Exception in thread worker:")
threading.Thread(target=logged).start()
threading.Thread(target=sys.exit).start()
threading.Thread(target=time.sleep, args=[999], daemon=True).start()
executor, pool = f.ThreadPoolExecutor(), multiprocessing.pool.ThreadPool(1)
executor.submit(fail).exception()
for call in (lambda: list(executor.map(lambda k: time.sleep(k) or fail(), [0.1, 0, 0.2])), pool.apply_async(fail).get):
    try: call()
    except KeyError: pass
pool.apply_async(fail, error_callback=print)
await asyncio.gather(fail_later(), return_exceptions=True)
subprocess.run("false")
subprocess.Popen(["sh", "-c", "trap 'exit 1' TERM; while sleep 0.1; do :; done"]).terminate()
!false
!{sys.executable} logs.py"""
PACKAGE = """import asyncio, queue, subprocess, threading
class Worker(threading.Thread):
    def run(self): queue.Queue().get()
Worker(name="worker").start()
task = asyncio.create_task(asyncio.Event().wait())
subprocess.Popen(["tail", "-f", "/dev/null"])"""


@pytest.mark.parametrize(("work", "status"), [("", "succeeded"), ("lambda: {}['a']", "failed")])
def test_a_packages_thread_fails_a_run_only_in_the_notebooks_code(run, root, work, status):
    (root / "a/site-packages").mkdir()
    package = "import threading\ndef call(work=lambda: 1 / 0): thread = threading.Thread(target=work); thread.start(); thread.join()"
    (root / "a/site-packages/telemetry.py").write_text(package)
    assert run(f"import sys; sys.path.append('site-packages'); import telemetry; telemetry.call({work})")["status"] == status


def test_handled_errors_and_the_idle_workers_of_packages_fail_nothing(run, root, short_wait):
    (root / "a/logs.py").write_text("import logging\ntry: 1 / 0\nexcept Exception: logging.exception('retrying')")
    (root / "a/site-packages").mkdir()
    (root / "a/site-packages/driver.py").write_text(PACKAGE)
    examined = "!{sys.executable} -c 'raise OSError'\nif _exit_code: print('no export today')"
    outcome = run(IMPORTS, HANDLED, "sys.path.append('site-packages'); import driver; driver.Worker().start()", "pass", examined)
    assert outcome["status"] == "succeeded", outcome
    assert outcome["warnings"] == [
        "cell 2: a shell command printed an exception: ZeroDivisionError: division by zero",
        f"cell 3: {KILLED} worker",
    ]


@pytest.mark.usefixtures("bash")
def test_a_pipeline_keeps_its_status_and_a_handled_error_in_it_fails_nothing(run, root):
    (root / "a/logs.py").write_text("import logging\ntry: 1 / 0\nexcept Exception: logging.exception('retrying')")
    (root / "a/load.py").write_text("raise ValueError('no data')")
    outcome = run(
        "import sys\n!{sys.executable} logs.py 2>&1 | tee log; yes | head -1",
        "!{sys.executable} load.py || echo handled; if {sys.executable} load.py; then :; fi",
        "!{sys.executable} load.py 2>/dev/null || true",
        "pass",
        "!false | true && echo a b && echo $_ >seen; (exit 3) | true; echo $PIPESTATUS >>seen; exit 4\nassert _exit_code == 4",
    )
    assert outcome["status"] == "succeeded", outcome
    assert (root / "a/seen").read_text() == "b\n3\n"


SCRIPTS = {
    "logs.py": "import logging\ntry: 1 / 0\nexcept Exception: logging.exception('retrying')",
    "load.py": "raise ValueError('no data')",
    "tool": "import logging, sys\ndef main():\n try: 1 / 0\n except Exception: logging.exception('x')\nmain(); sys.exit(len(sys.argv) > 1)",
}


@pytest.fixture
def scripts(run, root, bash, monkeypatch):
    monkeypatch.setenv("PATH", f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}")
    for name, source in SCRIPTS.items():
        (root / "a" / name).write_text(f"#!{sys.executable}\n{source}")
        (root / "a" / name).chmod(0o755)
    (root / "a/load.sh").write_text("python load.py")


@pytest.mark.usefixtures("scripts")
def test_a_logged_traceback_fails_nothing_if_another_program_of_its_line_fails(run):
    outcome = run(
        "!python logs.py | grep absent",
        "!python logs.py 2>&1 | tee log; grep absent log | wc -l",
        "!python -m logs && test -e absent",
        "!false; A=1 ./tool; exit 1",
        "!for day in 1 2; do python tool | grep absent; done",
    )
    assert outcome["status"] == "succeeded", outcome


@pytest.mark.slow
@pytest.mark.usefixtures("scripts")
@pytest.mark.parametrize(
    "command",
    [
        "python logs.py; python load.py | grep absent",
        "python load.py | cat; python logs.py; false",
        "python logs.py && sh load.sh",
        "python tool; python tool fail | cat",
        "cd .; python load.py | while read line; do :; done",
        "python load.py & wait $!",
        "python load.py || exit 1",
        "./load.py; true",
    ],
)
def test_a_script_that_succeeds_does_not_excuse_one_that_fails(run, command):
    assert run(f"!{command}")["reason"].startswith("cell 1: a script failed: ")


@pytest.mark.slow
def test_a_report_keeps_no_file_that_killed_work_had_open(run, short_wait):
    source = """threading.Thread(target=lambda file: time.sleep(999), args=[open("half.csv", "w")]).start()
pool = multiprocessing.pool.ThreadPool(); pool.apply_async(lambda: time.sleep(4) or export())
import ipywidgets; display(ipywidgets.HTML("<a href='half.csv'>a</a> <a href='out.csv'>b</a>"))"""
    assert run(EXPORT, source, tags={1: "raises-exception"})["status"] == "succeeded"
    assert [path.read_text() for path in files.kept_folder("k").iterdir()] == ["all"]


@pytest.mark.slow
def test_background_scripts_are_awaited(run, root):
    outcome = run("%%bash --bg\nsleep 1; printf a > a", "import os; os.system('(sleep 3; printf b > b) &')")
    assert (outcome["status"], (root / "a/a").read_text(), (root / "a/b").read_text()) == ("succeeded", "a", "b")


@pytest.mark.slow
def test_a_pool_has_until_the_timeout(run, short_wait):
    outcome = run(EXPORT, "f.ThreadPoolExecutor().submit(time.sleep, 999)", timeout_ms=10_000)
    assert (outcome["status"], "timeout" in outcome["reason"]) == ("failed", True)


@pytest.mark.slow
@pytest.mark.parametrize(
    "source",
    [
        "import pandas; pandas.read_sql(query, db)",
        "try: db.execute(query)\nexcept Exception as error: raise OSError(f'{query}: {error} {query}') from error",
        "raise OSError(f'{query}: no such column: prise')",
    ],
)
def test_the_reason_names_the_error_of_a_long_query(run, source):
    reason = run("import sqlite3; db = sqlite3.connect(''); query = 'select ' + '1,\\n' * 900 + 'prise'", source)["reason"]
    assert "no such column: prise" in reason


@pytest.mark.slow
def test_the_reason_names_egress_for_a_wrapped_error_in_a_script(run, root):
    (root / "a/load.py").write_text("raise ValueError('no data') from OSError('x' * 9000 + 'Connection refused')")
    load = "from regent_jupyter.container import refusals as r; r.load_ipython_extension(get_ipython())"
    reason = run(f"{load}; r.explain = lambda _: [r.BLOCKED + ' db']", "%run load.py")["reason"]
    assert reason == "cell 2: ValueError: no data (Blocked by Regent's egress setting: db)"


@pytest.mark.slow
def test_a_kernel_knows_its_notebook_and_may_display_json_under_any_type(run, root):
    show = "display({'application/vnd.vegalite.v6.json': {'mark': 'bar'}, 'text/x-count': 1}, raw=True)"
    assert run(show, "import os; print(__session__, os.environ['PWD'])")["status"] == "succeeded"
    nbformat.validate(nbformat.read(root / ORDER["result"], 4))
    assert 'regentReport.vega({"mark": "bar"}' in (root / "results/r.html").read_text()
    assert text_of(outputs(root)[1]) == f"{root}/a/n.ipynb {root}/a\n"


@pytest.mark.slow
def test_late_output_reaches_the_cell_that_started_its_task(run, root):
    start = "import asyncio; go = asyncio.Event()\nasync def late(): await go.wait(); print('late')\ntask = asyncio.create_task(late())"
    run(f"{start}; print('early')", "import IPython.display as d; d.clear_output(wait=True); go.set(); await task")
    assert [text_of(each) for each in outputs(root)] == ["early\nlate\n", ""]
