"""What the server says of each run after a loss, given the journal and the restored checkpoint."""

import pytest
from support.journal_cell import Cell

from regent_jupyter.outputs.journal import Journal
from regent_jupyter.outputs.losses import Process, fate_of
from regent_jupyter.outputs.mirror import _without_kernel

EMPTY = Process("next", is_recovery=True)


def restored(**numbers):
    return Process("next", is_recovery=True, restore={"included": {name: [last, ""] for name, last in numbers.items()}, "lost": []})


@pytest.fixture
def cells():
    """The first of five has finished, and the second runs."""
    journal = Journal(lambda: None)
    cells = [Cell(journal, name) for name in "abcde"]
    for number, cell in enumerate(cells, 1):
        journal.on_sent(cell.run.id, ["lost", number])
    cells[0].end()
    cells[1].send("status", execution_state="busy")
    return cells


def fates(cells, process):
    return " ".join(fate_of(_without_kernel(cell.run), process) or "-" for cell in cells)


@pytest.mark.parametrize(
    ("process", "expected"),
    [
        (EMPTY, "finished started queued queued queued"),
        (restored(lost=3), "restored restored restored queued queued"),
        (restored(lost=1, later=9), "restored started queued queued queued"),
        (restored(earlier=9), "finished started queued queued queued"),
        (Process("restarted by the user"), "- started queued queued queued"),
    ],
)
def test_the_checkpoint_outranks_the_journal_of_a_lost_container_which_never_proves_that_a_cell_did_not_run(cells, process, expected):
    assert fates(cells, process) == expected


def test_a_planned_move_offers_the_cells_that_it_stopped_although_it_saves_after_them(cells):
    cells[0].journal.mark_lost()
    for cell, status in zip(cells[1:], ["error", "aborted", "aborted", "aborted"], strict=True):
        cell.send("execute_reply", status=status)
        cell.send("status", execution_state="idle")
    assert fates(cells, restored(lost=5)) == "restored interrupted neverRan neverRan neverRan"


def test_cells_that_failed_or_ran_before_a_requested_restart_are_not_lost(cells):
    for cell, status in zip(cells[1:], ["error", "aborted", "aborted", "aborted"], strict=True):
        cell.send("execute_reply", status=status)
        cell.send("status", execution_state="idle")
    assert fates(cells, EMPTY) == "finished - - - -"
    cells[0].journal.on_stop_requested()
    assert fates(cells, EMPTY) == "- - - - -"
