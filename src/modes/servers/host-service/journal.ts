/** Reads the logs of a deployment's services from this host's journal. */
import { spawn } from 'node:child_process';
import { MachineError, UsageError } from '../../../domain/errors.ts';
import { exitOf } from '../../../util/process.ts';
import type { LogEntry, LogQuery, Reply } from '../protocol.ts';
import type { InstalledUnit } from './units.ts';

interface JournalRecord {
  readonly __CURSOR: string;
  readonly __REALTIME_TIMESTAMP: string;
  /** The journal gives an array of bytes if the message is not printable UTF-8. */
  readonly MESSAGE?: string | readonly number[] | null;
  /** The subject of a message from systemd. */
  readonly UNIT?: string;
  readonly _SYSTEMD_UNIT?: string;
}

export async function* readJournal(
  installed: readonly InstalledUnit[],
  { service, lines, follow, cursor }: LogQuery,
  signal: AbortSignal,
): AsyncGenerator<Reply<'logs'>> {
  const units = installed.filter(({ name }) => name === (service ?? name));
  if (units.length === 0)
    throw new UsageError(`unknown service "${service}"`, {
      next: `Give SERVICE, HOST or HOST/SERVICE. Services: ${[...new Set(installed.map(({ name }) => name))].join(', ')}.`,
    });
  const args = [
    // With --follow, only --merge includes earlier boots.
    '--merge',
    '--quiet',
    '--all',
    '--output=json',
    '--output-fields=MESSAGE,UNIT,_SYSTEMD_UNIT',
    ...units.map(({ unit }) => `--unit=${unit}`),
    ...(cursor === undefined ? [`--lines=${lines}`] : [`--after-cursor=${cursor}`, '--no-tail']),
    ...(follow ? ['--follow'] : []),
  ];
  const child = spawn('journalctl', args, { signal });
  const exited = exitOf(child);
  let rest = '';
  for await (const chunk of child.stdout.setEncoding('utf8') as AsyncIterable<string>) {
    const complete = (rest + chunk).split('\n');
    rest = complete.pop() ?? '';
    const records = complete.map((line) => JSON.parse(line) as JournalRecord);
    yield { entries: records.map((record) => entryOf(record, units)), cursor: records.at(-1)?.__CURSOR };
  }
  const { exitCode, stderr } = await exited;
  if (exitCode !== 0) throw new MachineError(`journalctl failed: ${stderr.trim()}`);
}

function entryOf({ __REALTIME_TIMESTAMP, MESSAGE, UNIT, _SYSTEMD_UNIT }: JournalRecord, units: readonly InstalledUnit[]): LogEntry {
  return {
    atMs: Number(__REALTIME_TIMESTAMP) / 1000,
    service: units.find(({ unit }) => unit === UNIT || unit === _SYSTEMD_UNIT)?.name ?? 'systemd',
    message: typeof MESSAGE === 'string' ? MESSAGE : Buffer.from(MESSAGE ?? []).toString(),
  };
}
