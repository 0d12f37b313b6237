"""
A page edits, runs, clears and saves cells and loses its connection, a console shares its kernel, and another program edits the file, checks
out another branch and returns, in a seeded order. Every source and every line is unique, so a merge's result shows where each came from.
`Simulation(SEED).play()` replays one sequence.
"""

import copy
import hashlib
import json
import random
from collections import Counter
from dataclasses import replace

import pytest

from regent_jupyter.outputs.ledger import Record
from regent_jupyter.outputs.merge import DROPPED, Entry, File, code_checksum, is_behind, merge, saved_entries
from regent_jupyter.outputs.runs import Piece, Run, stream

STEPS = 50


def lines_of(cells):
    return [line for cell in cells for output in cell["outputs"] for line in output["text"].splitlines()]


def sources_of(cells):
    return [cell["source"] for cell in cells]


def without_outputs(cells):
    return [{key: value for key, value in cell.items() if key not in ("outputs", "execution_count")} for cell in cells]


class Simulation:
    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.has_ids, self.has_other_writer = seed % 2 == 0, seed % 3 > 0
        self.now = self.names = 0
        self.covered = Counter()
        self.record, self.runs, self.console = Record(), {}, []
        # The model's own account: the one content of the file into which each run may be written, or None.
        self.allowed = {}
        self.removed, self.stash, self.base = set(), None, None
        self.page = [self.new_cell() for _ in range(3)]
        self.save()
        self.committed = copy.deepcopy(self.file)

    def name(self, prefix):
        self.names += 1
        return f"{prefix}{self.names}"

    def new_cell(self):
        cell = {"id": self.name("c"), "cell_type": "code", "metadata": {}, "source": self.name("s")}
        return {**cell, "outputs": [], "execution_count": None}

    def stored(self, cell):
        return {key: value for key, value in cell.items() if self.has_ids or key != "id"}

    @property
    def hash(self):
        return hashlib.sha256(json.dumps(self.file).encode()).hexdigest()

    def state(self):
        return File({"cells": self.file}, self.hash, self.record.bases_of(self.hash), self.record.edited_at)

    def change(self, cells, new):
        action, at = self.rng.choice(["edit", "edit", "insert", "delete", "move"]), self.rng.randrange(len(cells))
        if action == "edit":
            cells[at]["source"] = self.name("s")
        elif action == "insert":
            cells.insert(at, new)
        elif action == "move":
            cells.insert(0, cells.pop(at))
        elif len(cells) > 1:
            del cells[at]

    def discard(self, cell_id):
        run = self.runs[cell_id]
        self.record.entries[run.id] = DROPPED
        self.removed.add(run.id)

    def edit(self):
        self.change(self.page, self.new_cell())
        sources = {cell["id"]: cell["source"] for cell in self.page}
        for cell_id, run in self.runs.items():
            if cell_id not in sources or (run.state == "ended" and sources[cell_id] != run.source):
                self.discard(cell_id)

    def clear(self):
        for cell in self.page:
            cell.update(outputs=[], execution_count=None)
        for cell_id, run in self.runs.items():
            self.removed.update(lines_of([{"outputs": run.outputs()}]))
            if run.state == "ended":
                self.discard(cell_id)
            else:
                self.record.entries[run.id] = replace(self.entry(run), cleared=run.end)
                run.content_revision = self.now

    def run(self):
        cell = self.page[slot := self.rng.randrange(len(self.page))]
        hint = {"base": self.base, "code": code_checksum({"cells": self.page}), "slot": slot}
        self.runs.pop(cell["id"], None)
        run = self.runs[cell["id"]] = Run(self.name("r"), "n", cell["id"], cell["source"], self.now, hint, content_revision=self.now)
        self.allowed[run.id] = self.known if sources_of(self.page) == sources_of(self.known) else None
        self.connect(True)

    def use_console(self):
        run = Run(self.name("r"), "n", self.name("console"), self.name("s"), self.now, state="ended", count=1, content_revision=self.now)
        self.console.append(run)
        self.allowed[run.id] = None

    def compute(self):
        if run := next((run for run in self.runs.values() if run.state != "ended"), None):
            run.state, run.content_revision = self.rng.choice(["running", "ended"]), self.now
            run.pieces[self.now] = Piece(self.now, stream("stdout", f"{run.id} {self.now}\n"))
            run.count = self.now if run.state == "ended" else None

    def connect(self, is_attended=False):
        for run in self.all_runs():
            run.is_attended = is_attended

    def all_runs(self):
        return sorted([*self.runs.values(), *self.console], key=lambda run: run.requested_at)

    def entry(self, run):
        return self.record.entries.get(run.id, Entry())

    def save(self):
        shown = {}
        for at, cell in enumerate(self.page):
            if (run := self.runs.get(cell["id"])) and run.id not in self.removed:
                cell.update(outputs=run.outputs(self.entry(run).cleared), execution_count=run.count)
                shown[run.id] = [at, run.content_revision]
        self.file = copy.deepcopy(list(map(self.stored, self.page)))
        entries = saved_entries(self.state(), shown, self.record.entries)
        self.record, self.base = Record(entries, None, self.now, [self.base, self.hash]), self.hash
        self.known = copy.deepcopy(self.file)
        self.allowed.update(dict.fromkeys(shown, self.known))

    def write_elsewhere(self):
        if not self.has_other_writer:
            return
        action = self.rng.random()
        if self.stash and action < 0.6:
            self.file, self.stash = self.stash, None
        elif action < 0.7:
            self.stash, self.file = self.stash or self.file, copy.deepcopy(self.committed)
            if self.rng.random() < 0.5:
                self.file[0]["source"] = self.name("s")
        elif action < 0.85:
            self.rng.choice(self.file).update(outputs=[], execution_count=None)
        else:
            self.change(self.file, self.stored(self.new_cell()))
        self.record.edited_at = self.now

    def visit_branch(self):
        """The page closes, and the user leaves the branch and returns while a cell runs."""
        if self.has_other_writer:
            self.connect()
            stash, self.file = self.file, copy.deepcopy(self.committed)
            self.compute()
            self.merge()
            self.file, self.record.edited_at = stash, self.now

    def merge(self):
        before, state, runs = copy.deepcopy(self.file), self.state(), self.all_runs()
        was_held = {run.id for run in runs if self.entry(run).status == "conflict"}
        merged = merge(state, runs, self.record.entries)
        assert self.file == before, "the input is unchanged"
        self.file = copy.deepcopy(merged.notebook["cells"])
        origin, self.record.entries = self.record.origin_of(state.hash), merged.entries_in(self.hash)
        if merged.written:
            self.record.lineage = {"origin": origin, "hash": self.hash}

        assert without_outputs(self.file) == without_outputs(before), "only outputs are written, never code"
        assert bool(merged.written) == (self.file != before), "a change is reported"
        assert not any(run.is_attended for run in merged.written), "an open page does its own saving"
        assert all(self.may_write(run, before) for run in merged.written), "only the notebook that ran is written"
        added = set(lines_of(self.file)) - set(lines_of(before))
        assert not any(line in self.removed or line.split()[0] in self.removed for line in added), "what the user removed stays removed"
        assert len(lines_of(self.file)) == len(set(lines_of(self.file))), "no output is repeated"
        for run in runs:
            if self.entry(run).status == "dropped" and run.id not in self.removed:
                assert run.state == "ended" and not is_behind(self.stored_entry(run), run), "nothing is dropped that no file has had"
        assert merge(self.state(), runs, self.record.entries).notebook["cells"] == self.file, "a second merge changes nothing"

        after = copy.deepcopy(self.file)
        placed = {run.id for run in runs if self.entry(run).status == "placed"}
        self.allowed = {name: after if name in placed else content for name, content in self.allowed.items()}
        self.history.setdefault(json.dumps(after), []).extend([before, *self.history.get(json.dumps(before), [])] if merged.written else [])
        self.covered.update({"written": len(merged.written), "resumed": len(was_held & {run.id for run in merged.written})})
        self.covered.update(self.entry(run).status for run in runs)

    def stored_entry(self, run):
        return self.last_entries.get(run.id, Entry())

    def may_write(self, run, content):
        """Merges of other runs do not make it another notebook."""
        return self.allowed[run.id] in [content, *self.history.get(json.dumps(content), [])]

    def play(self):
        self.history, self.last_entries = {}, {}
        weights = {self.edit: 1.5, self.run: 3, self.compute: 6, self.connect: 3, self.merge: 4, self.save: 1.5}
        weights |= {self.write_elsewhere: 1.5, self.visit_branch: 1, self.clear: 0.3, self.use_console: 0.3}
        for step in [*self.rng.choices(list(weights), list(weights.values()), k=STEPS), self.connect, self.merge]:
            self.now += 1
            step()
            self.last_entries.update({name: entry for name, entry in self.record.entries.items() if entry.status != "dropped"})
        for run in self.runs.values():
            entry = self.entry(run)
            if entry.status == "placed":
                cell = self.file[entry.index]
                assert (cell["outputs"], cell["execution_count"]) == (run.outputs(entry.cleared), run.count), "every output arrives"
            assert entry.status != "new", "a run is written, offered or dropped"
            if not self.has_other_writer and self.allowed[run.id] and run.id not in self.removed:
                assert entry.status == "placed", "saved code gets its output"


@pytest.mark.parametrize(("count", "least"), [(30, 0), pytest.param(600, 100, marks=pytest.mark.slow)])
def test_a_merge_writes_only_outputs_and_only_into_the_notebook_that_ran(count, least):
    covered = Counter()
    for seed in range(count):
        try:
            (simulation := Simulation(seed)).play()
        except Exception as error:
            error.add_note(f"seed {seed}")
            raise
        covered += simulation.covered
    assert all(covered[name] > least for name in ("written", "resumed", "conflict", "dropped")), covered
