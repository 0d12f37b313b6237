import { rmSync, writeFileSync } from 'node:fs';
import type { Options } from '../../config/options.ts';
import { MachineError, UsageError, errorMessageOf } from '../../domain/errors.ts';
import { targetForLogs } from '../../modes/find-target.ts';
import { timeoutMsOf } from '../../operations/deadline.ts';
import { printResult, type Output } from '../../util/output.ts';
import { createFile } from '../create-file.ts';
import { reportHeading } from '../report/incident.ts';
import { collectSections } from '../report/sections.ts';

/** Exits with 0 if the report is written, even if parts are missing. */
export async function report(options: Options, output: Output, [given]: readonly string[]): Promise<number> {
  const time = new Date().toISOString().replace(/\.\d+/, '');
  const file = given ?? `regent-report-${time.replace(/[-:]/g, '')}.txt`;
  if (file === '-' && output.json) throw new UsageError('--json needs a file for the report', { next: 'Omit --json or the "-".' });
  const timeoutMs = timeoutMsOf(options);
  const target = await targetForLogs(options);
  // Refuse a bad path before the wait.
  if (file !== '-') createFile(file, '', 0o600);

  const sections = await collectSections(target, options, timeoutMs);
  const missing = sections.flatMap(({ title, missing: reasons }) => reasons.map((reason) => ({ section: title, reason })));
  const summary = [
    missing.length === 0 ? 'Every section was collected.' : 'Missing:',
    ...missing.map(({ section, reason }) => `  ${section}: ${reason.replaceAll('\n', '\n  ')}`),
  ].join('\n');
  const body = sections.filter(({ text }) => text !== '').map(({ title, text }) => `===== ${title} =====\n${text}`);
  const content = `${[`${reportHeading} ${time}`, summary, ...body].join('\n\n')}\n`;

  if (file === '-') output.out(content);
  else {
    save(file, content);
    const advice = 'Secrets are removed, but addresses and file names are not: read it before you share it.';
    printResult(output, { file, missing }, `Wrote "${file}". ${advice}\n${summary}`);
  }
  return 0;
}

function save(file: string, content: string): void {
  try {
    writeFileSync(file, content);
  } catch (error) {
    rmSync(file, { force: true });
    throw new MachineError(`cannot write the report: ${errorMessageOf(error)}`, { next: 'Give a file on another disk, or - for stdout.' });
  }
}
