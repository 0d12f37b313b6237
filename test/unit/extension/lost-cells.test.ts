import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  cellNames,
  describeLoss,
  describeNotice,
  judge,
  type Fate,
  type LossReport,
  type Process,
  type Sent,
} from '../../../image/extension/outputs/lost-cells.ts';

const empty: Process = { id: 'next', isRecovery: true, variables: 'lost', missing: [], lastRestored: [] };
const restoredAfter = (id: string): Process => ({ ...empty, variables: 'restored', lastRestored: [id] });
const upTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, k) => k);
const sent = (...states: readonly Sent['seen'][]): Sent[] => states.map((seen, k) => ({ id: `${k}`, cellId: `c${k}`, seen }));
const report = (process: Process, fates: Record<string, Fate> = {}, settled: readonly string[] = []): LossReport => ({
  process,
  runs: Object.entries(fates).map(([id, fate]) => ({ id, fate, reason: null })),
  settled,
});

test('however far the page, the journal and the checkpoint lag, exactly the cells after the checkpoint are offered', () => {
  const cells = upTo(4);
  const lags = upTo(cells.length);
  for (const [seen, written, listed, saved] of lags.flatMap((a) =>
    lags.flatMap((b) => lags.flatMap((c) => lags.map((d) => [a, b, c, d]))),
  )) {
    assert.ok(seen !== undefined && written !== undefined && listed !== undefined && saved !== undefined);
    const requests = sent(...cells.map((k) => (k < seen ? 'finished' : k === seen ? 'started' : 'queued')));
    const journal = cells.slice(0, listed);
    const recorded = journal.slice(saved).map((k) => [k, k < written ? 'finished' : k === written ? 'started' : 'queued'] as const);
    const process = saved === 0 ? empty : restoredAfter(`${saved - 1}`);
    const fates = judge(requests, report(process, Object.fromEntries(recorded), journal.slice(0, saved).map(String)));
    assert.deepEqual(Array.from(fates.keys(), Number), cells.slice(saved));
    for (const [id, fate] of fates) {
      const isKnownFinished = Number(id) < Math.max(seen, Math.min(written, listed));
      assert.equal(fate === 'finished', isKnownFinished);
      assert.notEqual(fate, 'neverRan');
    }
  }
});

test('cells that failed or were skipped before the loss are not offered, but those that a planned move stopped are', () => {
  const requests = sent('finished', 'failed', 'failed');
  assert.deepEqual([...judge(requests, report(restoredAfter('0'), { 1: 'started', 2: 'queued' }))], []);
  const moved = judge(requests, report(restoredAfter('1'), { 1: 'interrupted', 2: 'neverRan' }, ['0']));
  assert.deepEqual(Object.fromEntries(moved), { 1: 'interrupted', 2: 'neverRan' });
});

test('a cell that ran twice is offered for its last run, although the journal has forgotten the run that was saved', () => {
  const requests = sent('finished', 'finished', 'started').map((run) => (run.id === '2' ? { ...run, cellId: 'c1' } : run));
  assert.deepEqual(Object.fromEntries(judge(requests, report(restoredAfter('1')))), { 2: 'interrupted' });
});

test("a page that slept through a move offers nothing, although another client's cell was saved last", () => {
  assert.equal(judge(sent('finished', 'finished'), report(restoredAfter('other'))).size, 0);
});

test('a request that waited for the next process is not lost', () => {
  assert.deepEqual([...judge(sent('started', 'queued'), report(empty, { 0: 'interrupted' }, ['1'])).keys()], ['0']);
});

test('cells are named by ranges, which span Markdown', () => {
  assert.equal(cellNames([4]), 'Cell 5');
  assert.equal(cellNames([9, 0, 1, 2, 4]), 'Cells 1–3, 5, 10');
  const even = upTo(11).map((k) => 2 * k);
  assert.equal(cellNames(even), 'Cells 1, 3, 5, 7, 9, 11, 13, 15 and 4 more');
  assert.equal(
    cellNames(even, (index) => index % 2 === 0),
    'Cells 1–23',
  );
});

test('the banner says what is known of the variables and of each cell, and names no cell before the restore', () => {
  const fates: Fate[] = ['finished', 'finished', 'interrupted', 'queued', 'neverRan', 'neverRan'];
  const cells = fates.map((fate, index) => ({ index, fate, source: 'train()\nreport()' }));
  assert.equal(
    describeLoss(cells, { ...restoredAfter('x'), missing: ['db'] }),
    'The kernel was lost. Its variables are back, except db. Cells 1–2 had finished, but their results are lost. ' +
      'Cell 3 (“train()…”) was interrupted. Cell 4 may have run. Cells 5–6 never ran. ' +
      'Another run can repeat side effects, such as writes to files.',
  );
  assert.equal(describeLoss(cells.slice(4), empty), 'The kernel was lost. Its variables are gone. Cells 5–6 never ran.');
  assert.equal(describeLoss(cells, { ...empty, variables: 'pending' }), 'The kernel was lost. It is restarting.');
});

test('one notice covers all notebooks, and names first those without variables', () => {
  assert.equal(describeNotice(new Map([['work/a.ipynb', empty]])), 'The kernel of a.ipynb was lost. Its variables are gone.');
  const notebooks = new Map(Object.entries({ a: restoredAfter(''), b: empty, c: restoredAfter('') }));
  assert.equal(describeNotice(notebooks), '3 kernels were lost. Variables gone: b. Variables back: a, c.');
});
