/** A Markdown snapshot of all transitions. It documents the statechart and detects any change in its behaviour. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Coverage } from './coverage.ts';
import type { Subject } from './options.ts';
import { failure } from './run.ts';
import { say, sayMove } from './say.ts';
import { leavesOf } from './transitions.ts';

/** Asserts that the snapshot file matches the observed transitions. With `isRenewed`, it rewrites the file first. */
export function comparePage(subject: Subject, coverage: Coverage): void {
  const { page } = subject.options;
  assert.ok(page !== undefined);
  const text = renderPage(subject, coverage, page.by);
  if (page.isRenewed) writeFileSync(page.file, text);
  const [written, seen] = [existsSync(page.file) ? upgrade(readFileSync(page.file, 'utf8')).split('\n') : [], text.split('\n')];
  const line = seen.findIndex((found, k) => found !== written[k]);
  assert.ok(
    line === -1 && written.length === seen.length,
    `${page.file}:${line + 1} expects\n  ${written[line]}\nbut the result is\n  ${seen[line]}\n` +
      `If the change is intended, update the file with ${page.by}`,
  );
}

/** A page written by version 0.1 stays valid. */
function upgrade(text: string): string {
  return text.replaceAll(/^- taken \d+ times, first by:/gm, '- first taken by:').replaceAll('it fails as asked', failure.message);
}

/** Describes each transition as observed on the shortest path to it. */
function renderPage({ machine, options }: Subject, { names, first }: Coverage, by: string): string {
  const lines = [
    `# ${machine.id}: every transition, as it was seen`,
    '',
    `Written by \`${by}\`; the suite fails on any difference. Each transition is shown on the shortest way to it:`,
    'what came before it, where it led, which actors it started and stopped, what it told to which actor.',
  ];
  for (const name of names) {
    lines.push('', `## ${name}`, '');
    const step = first.get(name)?.checkpoint.step;
    if (step === undefined) {
      lines.push(`Never taken: ${options.impossible?.[name] ?? 'no reason is given'}.`);
      continue;
    }
    const before = new Set(step.move === null ? [] : leavesOf(step.from.value));
    const after = new Set(leavesOf(step.to.value));
    const exited = [...before].filter((leaf) => !after.has(leaf));
    const entered = [...after].filter((leaf) => !before.has(leaf));
    lines.push(`- first taken by: ${step.move === null ? 'its start' : sayMove(step.move)}`);
    lines.push(
      entered.length === 0
        ? `- stays in ${exited.length === 0 ? 'its state' : [...after].join(', ')}`
        : `- ${exited.join(', ') || 'start'} → ${entered.join(', ')}`,
    );
    if (step.started.length > 0)
      lines.push(`- starts ${step.started.map(({ id, input }) => (input === undefined ? id : `${id} ${say(input)}`)).join('; ')}`);
    if (step.stopped.length > 0) lines.push(`- stops ${step.stopped.map(({ id }) => id).join(', ')}`);
    for (const { type, params } of step.did) lines.push(`- does ${params === undefined ? type : `${type} ${say(params)}`}`);
    for (const { id, event } of step.toldChildren) lines.push(`- tells ${id}: ${sayMove({ kind: 'event', event })}`);
    const words = step.told.map((event) => ({ event, said: options.page?.sayEvent?.(event) ?? null }));
    for (const { event, said } of words) if (said === null) lines.push(`- tells: ${sayMove({ kind: 'event', event })}`);
    for (const { said } of words) if (said !== null) lines.push(`- ${said}`);
  }
  if (options.page?.listsDelays === true) {
    const delays = Object.entries(machine.implementations.delays);
    lines.push('', '## Delays', '', ...delays.map(([name, ms]) => `- ${name}: ${typeof ms === 'number' ? `${ms} ms` : 'computed'}`));
  }
  return `${lines.join('\n')}\n`;
}
