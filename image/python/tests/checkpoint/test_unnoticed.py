"""A notebook that has not asked for checkpoints does not notice them, and they hold none of its secrets."""

import zlib
from contextlib import suppress

import pytest
from support.checkpoint_kernel import LOAD, TIMEOUT_S, listed, reasons, until

from regent_checkpoint import secrets
from regent_checkpoint.records import EXCLUDED, HOOK

HOOKED = """
calls = []
class Hooked:
    def __getstate__(self): calls.append(1); return {"n": self.n}
hooked = Hooked(); hooked.n = 1
"""


@pytest.fixture(autouse=True)
def by_default(node):
    node.enable_for_all()


def test_only_the_status_names_what_cannot_be_saved_until_the_notebook_opts_in(node):
    cell = (
        "import re, sqlite3; db = sqlite3.connect(':memory:'); found = re.match('a', 'a'); lazy = (n for n in ()); large = bytes(9 << 20)"
    )
    kernel = node.kernel(cell, "x = [1]")
    assert kernel.wait_for_status("partial").keys() == {"db", "found", "lazy"}
    assert kernel.output + kernel.run("x.clear()") == ""
    output = kernel.run(LOAD)
    assert (listed(output, "not saved"), "already" in output) == ({"db", "found", "lazy"}, False)


def test_an_unknown_hook_runs_only_on_request_and_its_value_is_kept_until_a_cell_may_change_it(node):
    kernel = node.kernel(LOAD, HOOKED)
    assert (kernel.wait_for_status("partial"), kernel.value("calls")) == ({"hooked": HOOK}, [])
    kernel.run("import regent; regent.save();")
    kernel.run("x = 1")
    assert (listed(kernel.fail_over()), kernel.value("hooked.n")) == (set(), 1)
    kernel.run("regent.save();")
    kernel.run("hooked.n = 2")
    assert reasons(kernel.fail_over()) == {"hooked": HOOK}
    kernel.run("%recover")
    assert kernel.value("hooked.n") == 1


def test_a_cell_that_only_reads_starts_no_save_and_a_slow_variable_waits_for_an_idle_kernel(node):
    node.prelude = "import regent_checkpoint.capture as capture, regent_checkpoint.attempt as attempt\n"
    node.prelude += "capture.IDLE_DELAY_S = attempt.IDLE_DELAY_S = attempt.BUSY_DELAY_S = 600"
    kernel = node.kernel("rows = [{'n': n} for n in range(400_000)]; small = [1]", "rows[0]", "rows[0]['n'] += 1; small.append(2)")
    snapshot = node.folder / "notebook.data/snapshot"
    before = snapshot.stat().st_mtime_ns
    assert kernel.run("x = 1; print(len(rows), rows[-1], small)") == "400000 {'n': 399999} [1, 2]\n"
    assert snapshot.stat().st_mtime_ns == before
    assert (listed(kernel.fail_over()), kernel.value("small, x")) == ({"rows"}, ([1, 2], 1))


def test_a_slow_variable_is_saved_when_the_kernel_is_idle(node):
    kernel = node.kernel("rows = [{'n': n} for n in range(60_000)]", "rows[0]['n'] = -1", "rows[0]")
    kernel.wait_for_background_save()
    assert (listed(kernel.fail_over()), kernel.value("rows[0], len(rows)")) == (set(), ({"n": -1}, 60_000))


def stored_bytes(node):
    """The files of the checkpoint, with their compressed parts."""
    files = [path.read_bytes() for path in node.folder.rglob("*") if path.is_file()]
    for data in list(files):
        with suppress(zlib.error, ValueError):
            files.append(zlib.decompress(data[data.index(b".x\x01") + 1 :]))
    return b"".join(files)


@pytest.mark.parametrize("is_on", [True, False], ids=["after a cell", "before a move"])
def test_no_text_with_a_password_or_a_secret_is_written(node, is_on):
    if not is_on:
        (node.root / "etc/regent/checkpoints").unlink()
    node.environment = {"REGENT_SECRET_NAMES": "TOKEN", "TOKEN": "t0ken/of+regent"}
    kernel = node.kernel("import base64, os, urllib.parse, numpy; from getpass import getpass; kept = ['plain text']")
    cell = """
password = getpass(); url = f"db://me:{password}@host"; token = os.environ["TOKEN"]; os.environ["COPY"] = password
nested = {"a": [{"header": "Bearer " + token}]}; raw = password.encode(); long = "x" * (9 << 20) + token
basic = base64.b64encode(b"me:" + raw); quoted = urllib.parse.quote_plus(token)
array = numpy.array([password]); objects = numpy.array([token], object)
def closure(default=password): pass
"""
    answer = lambda _: kernel.client.input("hunter2-secret")  # noqa: E731
    kernel.client.execute_interactive(cell, allow_stdin=True, stdin_hook=answer, timeout=TIMEOUT_S)
    kernel.wait_for_background_save() if is_on else kernel.save_for_move()
    stored = stored_bytes(node)
    assert [text in stored for text in (b"plain text", b"hunter2", b"t0ken", "hunter2".encode("utf-32-le"))] == [True, False, False, False]
    lost = "password url token $COPY nested raw long basic quoted array objects closure"
    assert reasons(kernel.fail_over()) == dict.fromkeys(lost.split(), secrets.REASON)
    kernel.client.execute_interactive("again = len(getpass())", allow_stdin=True, stdin_hook=answer, timeout=TIMEOUT_S)
    assert kernel.value("kept, again") == (["plain text"], 14)


def test_a_widgets_change_is_saved_without_another_cell(node):
    kernel = node.kernel("import comm; clicks = []; button = comm.create_comm(); button.on_msg(lambda _: clicks.append(1))")
    message = kernel.client.session.msg("comm_msg", {"comm_id": kernel.value("button.comm_id"), "data": {}})
    kernel.client.shell_channel.send(message)
    kernel.wait_for_background_save()
    assert (listed(kernel.fail_over()), kernel.value("clicks")) == ({"button"}, [1])


def test_an_excluded_variable_is_never_written_and_the_status_has_the_size_of_the_others(node):
    kernel = node.kernel("import regent; cache = [b'private' * 99_999]; kept = bytes(1 << 20)", "regent.exclude('cache', 'pin'); pin = 7")
    until(lambda: (kernel.status()["size"] or 0) >> 18 == 4)
    assert (kernel.wait_for_status("saved"), kernel.save_for_move()) == ({}, dict.fromkeys(("cache", "pin"), EXCLUDED))
    assert (b"private" in stored_bytes(node), reasons(kernel.fail_over())) == (False, dict.fromkeys(("cache", "pin"), EXCLUDED))
    kernel.run("pin = 8")
    assert (reasons(kernel.fail_over()), kernel.value("len(kept)")) == ({"pin": EXCLUDED}, 1 << 20)
    with pytest.raises(AssertionError, match="takes the names"):
        kernel.run("regent.exclude(kept)")


def test_a_kernel_that_no_supervisor_would_start_again_saves_nothing(node):
    node.is_supervised = False
    assert (node.kernel("data = [1]").output, node.folder.exists()) == ("", False)


def test_a_python_that_cannot_save_says_so_only_in_the_status(node):
    node.prelude = "import regent_checkpoint.startup as startup; startup.OLDEST_PYTHON = (3, 99)"
    kernel = node.kernel("data = [1]")
    assert (kernel.output, "3.99" in kernel.wait_for_status("failed")["*"]) == ("", True)


def test_the_key_in_a_secret_of_json_is_not_written(node):
    node.environment = {"REGENT_SECRET_NAMES": "ACCOUNT", "ACCOUNT": '{"project": "analytics", "private_key": "first\\nl0ng-key"}'}
    kernel = node.kernel("import json, os; account = json.loads(os.environ['ACCOUNT']); projects = [account['project']]")
    kernel.wait_for_background_save()
    assert b"l0ng-key" not in stored_bytes(node)
    assert (reasons(kernel.fail_over()), kernel.value("projects")) == ({"account": secrets.REASON}, ["analytics"])


def test_a_replaced_stdout_still_prints(node):
    tee = """
import sys
class Tee:
    def __init__(self, inner): self.inner = inner
    def write(self, text): return self.inner.write(text)
    def __getattr__(self, name): return getattr(self.inner, name)
sys.stdout = Tee(sys.stdout)
"""
    kernel = node.kernel(tee)
    assert kernel.run("print(1)") == "1\n"
    assert kernel.run("print(2); sys.stdout = sys.stdout.inner") == "2\n"
