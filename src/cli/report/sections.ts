/** Collects the sections of a report. They run concurrently, and each may fail or hang without affecting the others. */
import { existsSync } from 'node:fs';
import { machine, release, type } from 'node:os';
import type { Options } from '../../config/options.ts';
import { sourcesOf } from '../../config/sources.ts';
import { RegentError, errorMessageOf } from '../../domain/errors.ts';
import { withoutCredentials } from '../../domain/settings/messages.ts';
import { commandVersion } from '../../host/versions/manifest.ts';
import { examine } from '../../modes/examine.ts';
import type { Target } from '../../operations/target.ts';
import { tryRead } from '../../util/files.ts';
import { createOutput, table, type Output } from '../../util/output.ts';
import { withTimeout } from '../../util/wait.ts';
import { findingsTable } from '../commands/doctor.ts';
import { printHistory } from '../commands/history.ts';
import { statusText } from '../status-text.ts';
import { readLatestIncident, recordingTitle, redactRecording } from './incident.ts';
import { passwordsIn, passwordsOf, redact, type SettingValues } from './redact.ts';

export interface Section {
  readonly title: string;
  readonly text: string;
  /** Why the section is empty or incomplete. */
  readonly missing: readonly string[];
}

/** Per service on a local cluster, and per host on servers. There, other services could crowd out the daemon's lines. */
const logLines = { daemon: 1_000, all: 300 };

/** Everything in the result is redacted. */
export async function collectSections(target: Target, options: Options, timeoutMs: number): Promise<readonly Section[]> {
  const passwords = [...passwordsIn(process.env)];
  const settingsText = (values: SettingValues): string => {
    passwords.push(...passwordsOf(values));
    return table(Object.entries(values).map(([flag, value = '']) => [flag, withoutCredentials(value)]));
  };
  const cluster = target.connect();
  const status = cluster.then((connected) => connected.status(true));
  const incident = cluster.then(readLatestIncident);

  const readers: Readonly<Record<string, (output: Output) => Promise<unknown>>> = {
    versions: async ({ out }) => out(versions()),
    async status({ out }) {
      const shown = await status;
      out('text' in shown ? shown.text : statusText(shown, true));
    },
    async events({ out, err }) {
      const shown = await status;
      if ('text' in shown) err('no daemon responds; its log has the earlier events');
      else for (const { atMs, ...event } of shown.status.decisions) out(`${new Date(atMs).toISOString()} ${JSON.stringify(event)}\n`);
    },
    history: async (output) => printHistory(await cluster, output),
    'latest incident': async ({ out }) => out((await incident).summary),
    settings: async ({ out }) => out(settingsText(await target.startSettings())),
    // Only values, because the file's comments may hold anything.
    "this command's settings": async ({ out }) =>
      out(settingsText(Object.fromEntries(sourcesOf(options, process.env).flatMap(({ values }) => Object.entries(values))))),
    async doctor(output) {
      const findings = await examine({ ...options, trial: false }, output, target);
      output.out(findingsTable(findings));
      for (const { status: result, message } of findings) if (result === 'skipped') output.err(`${message}\n`);
    },
    'daemon log': (output) => target.logs({ part: 'daemon', follow: false, lines: logLines.daemon }, output),
    'all logs': (output) => target.logs({ part: undefined, follow: false, lines: logLines.all }, output),
    // The other section reports a failure.
    [recordingTitle]: async ({ out }) => out((await incident.catch(() => null))?.recording ?? ''),
  };

  const sections = await Promise.all(Object.entries(readers).map(([title, read]) => collect(title, read, timeoutMs)));
  return sections.map(({ title, text, missing }) => ({
    title,
    text: title === recordingTitle ? redactRecording(text, (string) => redact(string, passwords)) : redact(text, passwords),
    missing: missing.map((reason) => redact(reason, passwords)),
  }));
}

/** A reader's warnings and its error say what is missing. */
async function collect(title: string, read: (output: Output) => Promise<unknown>, timeoutMs: number): Promise<Section> {
  let text = '';
  const missing: string[] = [];
  const note = (reason: string): unknown => missing.push(reason.replace(/^regent: (warning: )?/, '').trim());
  const output = createOutput({ json: false, quiet: true, redraw: false }, { write: (more) => (text += more) }, { write: note });
  const reading = read(output).catch((error: unknown) => output.err(reasonOf(error)));
  if ((await withTimeout(Promise.allSettled([reading]), timeoutMs)) === null) note(`no answer within ${timeoutMs / 1_000} s`);
  return { title, text: text.trimEnd(), missing };
}

const reasonOf = (error: unknown): string =>
  error instanceof RegentError && error.next !== undefined ? `${error.message}. ${error.next}` : errorMessageOf(error);

/** Those of this machine. The status has the cluster's. */
function versions(): string {
  return table([
    ['Regent', commandVersion()],
    ['Node', process.version],
    ['System', /^PRETTY_NAME="?([^"\n]*)/m.exec(tryRead('/etc/os-release') ?? '')?.[1] ?? type()],
    ['Kernel', `${release()} ${machine()}, cgroup ${existsSync('/sys/fs/cgroup/cgroup.controllers') ? 'v2' : 'v1'}`],
  ]);
}
