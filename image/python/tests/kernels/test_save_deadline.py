"""How long the supervisor waits for the save before a planned move, and what it reports."""

import asyncio
import json
import signal
from unittest.mock import Mock

import pytest

from regent_checkpoint.records import UNSAVED
from regent_jupyter.kernels.supervisor import saving


@pytest.fixture
def save(tmp_path, monkeypatch):
    """Runs a save that reports two unsaved variables, and then continues with `rest`. Its timeout expires at once."""
    monkeypatch.setattr(saving, "RUNTIME", tmp_path)

    def run(rest, extra_s):
        async def fake_save(_kernel, report):
            report.write_text(json.dumps({"big": UNSAVED, "log": "it holds a file"}))
            await rest(report)

        monkeypatch.setattr(saving, "_save", fake_save)
        kernel = Mock(id="k", activity="idle")
        kernel.flusher.flush = lambda: asyncio.ensure_future(asyncio.sleep(0))
        return asyncio.run(saving.save_all([kernel], 0, extra_s)), kernel

    return run


def test_a_save_that_makes_progress_outlasts_the_timeout(save):
    async def finish(report):
        await asyncio.sleep(0.1)
        report.write_text("{}")

    assert save(finish, 600)[0] == {"saved": ["k"], "failed": []}


@pytest.mark.parametrize(("extra_s", "progress_s"), [(0.05, 6000), (6000, 0.05)], ids=["out of time", "stalled"])
def test_an_unfinished_save_is_interrupted_and_its_variables_are_named(save, monkeypatch, extra_s, progress_s):
    monkeypatch.setattr(saving, "PROGRESS_S", progress_s)
    result, kernel = save(lambda _: asyncio.Event().wait(), extra_s)
    assert result["unsaved"] == [{"id": "k", "variables": {"big": result["failed"][0]["reason"], "log": "it holds a file"}}]
    kernel.signal.assert_called_once_with(signal.SIGINT)


def test_the_variables_of_a_crashed_kernel_are_named(save):
    async def crash(_report):
        raise ConnectionError("the kernel has exited")

    assert save(crash, 600)[0]["unsaved"][0]["variables"] == {"big": "the kernel has exited", "log": "it holds a file"}


@pytest.mark.parametrize(
    ("spaces", "missing"),
    [([(96, 40)], 56), ([(96, 50), (96, 50)], 142), ([(96, -10), (0, -10)], 106), ([(96, 5000)], 96), ([(0, 40)], None), (["x"], None)],
    ids=["one kernel", "two kernels", "within the reserve", "a quota", "all saved", "invalid"],
)
def test_the_missing_space_is_that_of_all_kernels_together(tmp_path, monkeypatch, spaces, missing):
    async def fake_save(kernel, report):
        report.write_text("{}")
        report.with_suffix(".space").write_text(json.dumps(spaces[kernel.id]))

    monkeypatch.setattr(saving, "RUNTIME", tmp_path)
    monkeypatch.setattr(saving, "_save", fake_save)
    flusher = Mock(flush=lambda: asyncio.ensure_future(asyncio.sleep(0)))
    result = asyncio.run(saving.save_all([Mock(id=k, flusher=flusher) for k in range(len(spaces))], 10, 0))
    assert result.get("missingBytes") == missing
    assert list(tmp_path.iterdir()) == []


def test_a_save_that_may_wait_leaves_a_cell_alone_that_has_just_started():
    kernel = Mock(is_busy=True)
    assert asyncio.run(saving.save_all([kernel], 10, 0, may_wait=True)) == {"saved": [], "failed": [], "isBusy": True}
    assert kernel.mock_calls == []


def test_only_a_kernel_that_has_run_code_can_fail_to_save(tmp_path, monkeypatch):
    async def refuse(_kernel, _report):
        return "only IPython kernels can save their variables"

    monkeypatch.setattr(saving, "RUNTIME", tmp_path)
    monkeypatch.setattr(saving, "_save", refuse)
    flusher = Mock(flush=lambda: asyncio.ensure_future(asyncio.sleep(0)))
    kernels = [Mock(id="used", has_run_code=True, flusher=flusher), Mock(id="unused", has_run_code=False, flusher=flusher)]
    result = asyncio.run(saving.save_all(kernels, 10, 0))
    assert (result["saved"], [failure["id"] for failure in result["failed"]]) == ([], ["used"])
