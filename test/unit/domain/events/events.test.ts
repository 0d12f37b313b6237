import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pino } from 'pino';
import { recordEvent } from '../../../../src/domain/events/event-log.ts';
import { catalog, createEvent, eventCodes, logEvent } from '../../../../src/domain/events/catalog.ts';
import { fromLegacySentence } from '../../../../src/domain/events/legacy.ts';
import { reported } from '../../../../src/machines/shared/report.ts';
import { renderEventDocs } from './event-docs.ts';

const root = join(import.meta.dirname, '../../../..');
const isUpdating = process.env['REGENT_UPDATE'] === '1';
const update = 'run REGENT_UPDATE=1 ./regent test unit';

test('no event code or field is removed, and new ones are pinned', () => {
  const file = join(root, 'test/fixtures/interfaces/events.txt');
  const current = new Map<string, readonly string[]>(eventCodes.map((code) => [code, Object.keys(catalog[code].fields)]));
  for (const line of readFileSync(file, 'utf8').split('\n').filter(Boolean)) {
    const [code = '', ...fields] = line.split(' ');
    assert.ok(current.has(code), `${code} was removed`);
    for (const field of fields) assert.ok(current.get(code)?.includes(field), `${code} lost its field ${field}`);
  }
  const pinned = [...current].map(([code, fields]) => `${[code, ...fields].join(' ')}\n`).join('');
  if (isUpdating) writeFileSync(file, pinned);
  assert.equal(readFileSync(file, 'utf8'), pinned, update);
  for (const code of eventCodes) assert.match(code, /^[a-z]+\.[a-z_]+$/);
});

test('docs/reference/events.md matches the catalog', () => {
  const file = join(root, 'docs/reference/events.md');
  if (isUpdating) writeFileSync(file, renderEventDocs());
  assert.equal(readFileSync(file, 'utf8'), renderEventDocs(), update);
});

test('a log at level error has the lost quorum, with code and fields, and no event of lower severity', () => {
  const lines: unknown[] = [];
  const log = pino({ level: 'error', base: null, timestamp: false }, { write: (line) => void lines.push(JSON.parse(line)) });
  const lost = createEvent('quorum.lost', { members: ['a'] });
  for (const event of [createEvent('cluster.paused', {}), createEvent('leader.died', { taskId: 'b' }), lost]) logEvent(log, event);
  assert.deepEqual(lines, [
    { level: 50, event: 'decision', code: 'quorum.lost', severity: 'error', fields: { members: ['a'] }, msg: lost.sentence },
  ]);
});

test('an entry of the event log keeps its released fields', () => {
  const event = createEvent('leader.died', { taskId: 'a' });
  assert.deepEqual(recordEvent(recordEvent([], reported(event), 1), reported(event), 2), [{ ...event, atMs: 2, firstMs: 1, times: 2 }]);
});

test('messages of an ebfde5d daemon get the codes that commands wait for', () => {
  const alone = 't is the only member of etcd now, with all that it held, up to revision 7';
  const cases = [
    ['t is lost: TASK_FAILED: killed', 'container.lost', { taskId: 't', cause: 'failure', reason: 'TASK_FAILED: killed' }],
    [`${alone}: by Mesos' own word the majority of the members has ended`, 'quorum.forced', { taskId: 't', revision: '7' }],
    [`${alone}, as an operator has ordered: what only the others had is lost`, 'quorum.recovered', { taskId: 't', revision: '7' }],
    ['no member of etcd went on alone: t does not answer', 'quorum.recovery_failed', { reason: 't does not answer' }],
    ['no member of etcd goes on alone in time: order it again', 'quorum.recovery_failed', { reason: 'timed out' }],
    ['no snapshot of etcd could be taken: disk full', 'snapshot.failed', { reason: 'disk full' }],
    ['the snapshot a.db could not be restored in time: order it again', 'snapshot.restore_failed', { file: 'a.db', reason: 'timed out' }],
    ['etcd has the keys of the snapshot a.db again', 'snapshot.restored', { file: 'a.db' }],
    ['the quorum of etcd is lost: no majority', 'daemon.note', { text: 'the quorum of etcd is lost: no majority' }],
  ] as const;
  for (const [sentence, code, fields] of cases)
    assert.deepEqual(fromLegacySentence(sentence), { code, severity: catalog[code].severity, fields, sentence });
});
