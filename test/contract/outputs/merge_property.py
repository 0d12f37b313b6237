"""
A page edits, runs and saves cells and loses its connection, a kernel prints, and another program edits the file, in a seeded order.
Every source and every line is unique, so a merge's result shows where each came from. `merge_property.py SEED` replays one sequence.
"""

import copy
import random
import sys
from collections import Counter

from regent_outputs.merge import merge, saved_entries
from regent_outputs.runs import Piece, Run, stream

SEEDS, STEPS = 1000, 50
covered = Counter()


def text_of(cell):
    return "".join(output["text"] for output in cell["outputs"])


class Simulation:
    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.has_ids, self.has_other_writer = seed % 2 == 0, seed % 3 > 0
        self.now = self.edited_at = self.names = 0
        self.runs, self.entries, self.parents = {}, {}, {}
        self.page = [self.new_cell() for _ in range(3)]
        self.save()
        self.committed = copy.deepcopy(self.file)

    def name(self, prefix):
        self.names += 1
        return f"{prefix}{self.names}"

    def new_cell(self):
        return {"id": self.name("c"), "cell_type": "code", "source": self.name("s"), "outputs": [], "execution_count": None}

    def stored(self, cell):
        return {key: value for key, value in cell.items() if self.has_ids or key != "id"}

    def notebook(self):
        return {"nbformat_minor": 5 if self.has_ids else 4, "cells": self.file}

    def change(self, cells, new):
        action, at = self.rng.choice(["edit", "edit", "insert", "delete", "move"]), self.rng.randrange(len(cells))
        if action == "edit":
            self.parents[source := self.name("s")] = cells[at]["source"]
            cells[at]["source"] = source
        elif action == "insert":
            cells.insert(at, new)
        elif action == "move":
            cells.insert(0, cells.pop(at))
        elif len(cells) > 1:
            del cells[at]

    def edit(self):
        self.change(self.page, self.new_cell())

    def run(self):
        cell = self.page[at := self.rng.randrange(len(self.page))]
        after = next((one["id"] for one in reversed(self.page[:at]) if one["id"] in self.saved), None)
        earlier = self.earlier.setdefault(cell["id"], [])
        hint = {"saved": self.saved.get(cell["id"]), "earlier": earlier[:], "after": after and {"id": after, **self.saved[after]}}
        earlier.insert(0, cell["source"])
        self.runs.pop(cell["id"], None)
        self.runs[cell["id"]] = Run(self.name("r"), "n", cell["id"], cell["source"], self.now, hint, content_revision=self.now)
        self.expected[cell["id"]] = cell["source"]
        self.connect(True)

    def compute(self):
        if run := next((run for run in self.runs.values() if run.state != "ended"), None):
            run.state, run.content_revision = self.rng.choice(["running", "ended"]), self.now
            run.pieces[self.now] = Piece(self.now, stream("stdout", f"<{run.id} {self.now}>\n"))
            if run.state == "ended":
                run.count, run.delivered_at = self.now, self.now if run.is_attended else None

    def connect(self, is_attended=False):
        for run in self.runs.values():
            run.is_attended = is_attended

    def save(self):
        shown = {run.id: None for run in self.runs.values()}
        for at, cell in enumerate(self.page):
            if run := self.runs.get(cell["id"]):
                cell.update(outputs=run.outputs(), execution_count=run.count)
                shown[run.id] = [at, run.content_revision]
        self.file = list(map(self.stored, self.page))
        self.entries = saved_entries(self.notebook(), shown, self.entries)
        self.saved = {cell["id"]: {"source": cell["source"], "ordinal": 0, "type": "code"} for cell in self.page}
        self.expected = {cell["id"]: cell["source"] for cell in self.page}
        self.earlier, self.removed_lines, self.saved_at = {}, set(), self.now

    def write_elsewhere(self):
        if not self.has_other_writer:
            return
        self.edited_at, action = self.now, self.rng.random()
        before = self.lines()
        if action < 0.2:
            self.file = copy.deepcopy(self.committed)
        elif action < 0.5:
            self.rng.choice(self.file).update(outputs=[], execution_count=None)
        else:
            self.change(self.file, self.stored(self.new_cell()))
        self.removed_lines |= set(before) - set(self.lines())

    def lines(self):
        return [line for cell in self.file for line in text_of(cell).splitlines()]

    def descends(self, source, ancestor):
        return source == ancestor or (source in self.parents and self.descends(self.parents[source], ancestor))

    def merge(self):
        before, entries = copy.deepcopy(self.file), self.entries
        merged = merge(self.notebook(), self.runs.values(), self.entries, self.edited_at, self.saved_at)
        assert self.file == before, "the input is unchanged"
        self.file, self.entries = merged.notebook["cells"], merged.entries
        assert bool(merged.written) == (self.file != before), "a change is reported"
        assert not any(run.is_attended for run in merged.written), "an open page does its own saving"
        rest = iter(self.file)
        assert all(any(self.descends(new["source"], old["source"]) for new in rest) for old in before), "cells keep edits and order"
        new_sources = {cell["source"] for cell in self.file} - {cell["source"] for cell in before}
        unmerged = {run.source for run in self.runs.values() if run.id not in entries or entries[run.id].status == "new"}
        assert new_sources <= unmerged, "code is written once"
        assert all(("id" in cell) == self.has_ids for cell in self.file), "the format stays"
        assert len(self.lines()) == len(set(self.lines())), "no output is repeated"
        assert self.removed_lines.isdisjoint(self.lines()), "removed output stays removed"
        again = merge(self.notebook(), self.runs.values(), self.entries, self.edited_at, self.saved_at)
        assert again.notebook["cells"] == self.file, "a second merge changes nothing"
        covered.update({"code": len(new_sources), "cells": len(self.file) - len(before), "removed": len(self.removed_lines)})
        covered.update(entry.status for entry in self.entries.values())

    def play(self):
        steps = [self.edit, self.run, self.compute, self.connect, self.merge, self.save, self.write_elsewhere]
        for step in [*self.rng.choices(steps, [3, 3, 6, 3, 3, 1, 1], k=STEPS), self.connect, self.merge]:
            self.now += 1
            step()
        if not self.has_other_writer:
            cells = {cell["source"]: cell for cell in self.file}
            assert sorted(cell["source"] for cell in self.file) == sorted(self.expected.values()), "the file has what was saved or run"
            for cell_id in self.expected.keys() & self.runs.keys():
                cell, run = cells[self.expected[cell_id]], self.runs[cell_id]
                assert (cell["outputs"], cell["execution_count"]) == (run.outputs(), run.count), "every output arrives"


for seed in map(int, sys.argv[1:] or range(SEEDS)):
    try:
        Simulation(seed).play()
    except Exception as error:
        error.add_note(f"seed {seed}")
        raise
assert sys.argv[1:] or all(covered[name] > 100 for name in ("code", "cells", "removed", "conflict", "dropped")), covered
print("ok")
