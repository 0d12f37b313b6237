"""The journal and its file, fed with protocol messages such as a kernel of any language may send."""

import json
import os
import random
from pathlib import Path

import nbformat
import pytest
from support.journal_cell import Cell, parts

from regent_jupyter.outputs import store
from regent_jupyter.outputs.area import NOTICE
from regent_jupyter.outputs.flusher import Flusher
from regent_jupyter.outputs.journal import CELL_BYTES, KERNEL_BYTES, LEAST_CELL_BYTES, MOST_RUNS, Journal
from regent_jupyter.outputs.notebook_file import normalized, serialized
from regent_jupyter.outputs.runs import stream


@pytest.mark.usefixtures("notebooks")
@pytest.mark.parametrize("seed", range(5))
def test_a_long_stream_is_the_same_however_it_is_split_and_flushed(seed):
    text = "".join(f"waiting\r{n:07}x\b\r\n" for n in range(9000))
    cell, rng, at = Cell(), random.Random(seed), 0
    store.replace("k.j", update := cell.journal.runs.update_since(0))
    while at < len(text):
        cell.print(text[at : (at := at + rng.choice([1, 7, 300, 20_000]))])
        store.append("k.j", update := cell.journal.runs.update_since(update["revision"]))
    with open(os.path.join(store.FOLDER, "k.j.jsonl"), "a") as file:
        file.write('{"revision": 99999, "ids": ["torn')
    assert store.read("k.j").by_id["a"].outputs() == [stream("stdout", "".join(f"{n:07}\n" for n in range(9000)))]


def test_a_waiting_clear_needs_another_output():
    cell = Cell()
    for text in "ab":
        cell.print(text)
        cell.send("clear_output", wait=True)
    assert cell.run.outputs() == [stream("stdout", "b")]


def test_an_output_widget_keeps_what_it_captures():
    cell = Cell()
    cell.print("a")
    cell.send("comm_msg", comm_id="w", data={"state": {"msg_id": "a"}})
    cell.send("clear_output")
    cell.print("captured")
    cell.send("comm_msg", comm_id="w", data={"state": {"msg_id": ""}})
    cell.print("b")
    assert cell.run.outputs() == [stream("stdout", "ab")]


def test_irregular_messages_give_a_valid_notebook():
    cell = Cell(hint={"path": 1})
    cell.print("\ud800")
    cell.send("display_data", data={"application/json": {"x": float("nan")}}, metadata=[], transient=None, source="old")
    cell.send("error", ename="E", execution_count=1)
    cell.journal.on_message("stream", "a", [b"", b"", b"", b"\xff["])
    cell.send("execute_reply", status="ok", payload=[3, {"source": "page", "data": {"text/plain": "help"}}])
    cell.send("status", execution_state="idle")
    outputs = json.loads(json.dumps(cell.run.outputs(), allow_nan=False, ensure_ascii=False).encode())
    nbformat.validate(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(outputs=outputs)]))
    assert [output["output_type"] for output in outputs] == ["stream", "display_data", "error", "display_data"]


def test_a_password_is_not_stored_even_if_it_answers_a_later_request():
    cell = Cell()
    for is_password, prompt_id in ((True, "input_request"), (False, "earlier")):
        cell.send("input_request", prompt="?", password=is_password)
        cell.journal.on_input_reply(parts({"value": "swordfish"}, parent={"msg_type": "input_request", "msg_id": prompt_id}))
    assert cell.run.outputs() == [stream("stdin", "? ········\n" * 2)]


@pytest.mark.slow
def test_the_limits_keep_start_and_end_and_give_up_stored_runs_first():
    journal, sizes = Journal(lambda: None), []
    for name in "abcdefg":
        if name == "g":
            journal.set_stored({"a": journal.runs.by_id["a"].content_revision, "b": 0})
        cell = Cell(journal, name)
        for text in ("start\n", *["x" * (1 << 20)] * 17, "end\n"):
            cell.print(text)
        cell.end()
        first, notice, last = cell.run.outputs()
        assert first["text"].startswith("start\n") and notice == NOTICE and last["text"].endswith("end\n")
        sizes.append(len(first["text"]) + len(last["text"]))
    assert max(sizes) <= CELL_BYTES and sum(sizes[1:]) <= KERNEL_BYTES + 2 * LEAST_CELL_BYTES and sizes[-1] > CELL_BYTES / 2
    assert "".join(journal.runs.by_id) == "bcdefg"


def test_values_of_the_wrong_type_or_range_give_a_valid_notebook():
    cell = Cell()
    cell.journal.on_message("display_data", "a", [b"", b"", b"", b'{"data": {"application/json": [1e999, 0.5]}}'])
    cell.send("execute_result", data={"text/plain": 7, "text/html": ["a", "b"], "image/png": None}, execution_count=-1)
    cell.send("error", traceback=["line", 2])
    cell.send("execute_reply", status="aborted", execution_count=-1)
    outputs = json.loads(json.dumps(cell.run.outputs(), allow_nan=False))
    nbformat.validate(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(outputs=outputs, execution_count=cell.run.count)]))
    assert [output["data"] for output in outputs[:2]] == [{"application/json": [None, 0.5]}, {"text/plain": "7", "text/html": "ab"}]


def test_text_in_lines_reads_back_as_it_was_recorded():
    """Otherwise the next merge would take the difference for an edit, and drop the run."""
    cell = Cell()
    cell.send("display_data", data={"text/plain": ["a\n", "b"], "application/x+json": ["a", "b"]})
    cell.print(["c\n", "d"])
    stored = serialized(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(outputs=cell.run.outputs())]))
    assert normalized(json.loads(stored))["cells"][0]["outputs"] == cell.run.outputs()
    assert cell.run.outputs()[1] == stream("stdout", "c\nd")


def test_a_password_for_an_unrecorded_request_is_not_stored():
    cell = Cell()
    cell.send("input_request", prompt="?")
    cell.journal.on_message("input_request", "console", parts({"password": True}))
    cell.journal.on_input_reply(parts({"value": "swordfish"}))
    assert "swordfish" not in str(cell.run)


def test_a_request_that_is_no_cell_of_a_file_is_not_recorded():
    journal, sessions = Journal(lambda: None), [["s", "n.ipynb", "n", "notebook"]]
    for hint, fileless in (({"path": None}, []), (None, ["n.ipynb"])):
        request = parts({"code": "x"}, {"msg_type": "execute_request", "msg_id": "a"}, {"cellId": "a", "regent": hint})
        journal.on_request("page", request, sessions, fileless)
    assert not journal.runs.by_id and not journal.paths


def test_a_run_replaces_only_the_one_that_its_page_showed_or_one_of_the_same_file():
    journal = Journal(lambda: None)
    for name, hint in {"main": {"base": "1"}, "other": {"base": "2"}, "again": {"base": "2"}, "saved": {"replaces": "again"}}.items():
        request = parts({"code": "x"}, {"msg_type": "execute_request", "msg_id": name}, {"cellId": "c", "regent": {"path": "n", **hint}})
        journal.on_request("page", request, [])
    assert list(journal.runs.by_id) == ["main", "saved"]


def test_cleared_output_is_erased_and_later_output_stays():
    cell = Cell()
    cell.print("secret\n")
    mark = cell.run.end
    cell.print("a")
    for text in "bc":
        cell.journal.clear("a", mark)
        cell.print(text)
    assert cell.run.outputs() == cell.run.outputs(mark) == [stream("stdout", "abc")]


@pytest.mark.usefixtures("notebooks")
async def test_the_file_forgets_a_run_that_was_replaced():
    flusher = Flusher("kernel", lambda: None)
    for text in ("secret", "public"):
        Cell(flusher.journal).print(text)
        await flusher.flush()
    stored = Path(store.FOLDER, flusher.summary()["id"] + store.SUFFIX).read_text()
    assert "public" in stored and "secret" not in stored


def test_a_path_is_recorded_as_locks_and_purges_spell_it():
    assert Cell(hint={"path": "./d//e/../a.ipynb", "earlier": [], "saved": None, "after": None}).run.path == "d/a.ipynb"


@pytest.mark.slow
def test_a_client_that_never_saves_does_not_fill_the_memory():
    journal = Cell(name="unfinished").journal
    for number in range(3 * MOST_RUNS):
        Cell(journal, str(number)).end()
    assert list(journal.runs.by_id) == ["unfinished", *map(str, range(MOST_RUNS + 1, 3 * MOST_RUNS))]
