import { UsageError } from '../../errors.ts';
import { zoneName } from '../../time-zone.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { matching, mebibytes, offAliases, oneOf, path, withAliases } from '../values.ts';
import { dataEntries } from '../data-entries.ts';

const commands = ['up', 'run'] as const;

/** Takes the time zone database's spelling, because libc takes any other for UTC. */
const timeZone: ValueKind<string> = {
  ...matching(/^[A-Za-z][\w/+-]*$/, (text) => zoneName(text) === text),
  placeholder: 'ZONE',
  allowed: 'a named time zone, such as UTC or Europe/Berlin',
  normalize: (text) => zoneName(text) ?? text,
};

/** container/settings.py applies these. */
export const containerDefaults: Readonly<Record<string, string>> = { 'keep-outputs': 'on', 'versions-size': '1024', timezone: 'UTC' };

export const notebookSettings = topic('Notebooks:', [
  setting('notebookDir', path('DIR'), {
    help: "a folder of this machine to use as Jupyter's root (default: one on the share)",
    commands: ['up', 'rig'],
    effect: ['start'],
  }),
  setting('data', dataEntries, {
    help: 'folders of the host to show in every container, read-only without :rw (repeatable)',
    commands: ['up'],
    effect: ['live'],
  }),
  setting('keepOutputs', withAliases(oneOf('on', 'off'), { ...offAliases, true: 'on', yes: 'on' }), {
    help: 'write the output of cells to the notebook, even if no page is open (default: on)',
    commands,
    effect: ['daemon'],
  }),
  setting('versionsSize', withAliases(mebibytes(0, 1024 ** 2), { off: '0', false: '0', no: '0' }), {
    help: 'space on the share for earlier versions and deleted files, in MiB; 0 keeps none (default: 1024)',
    commands,
    effect: ['daemon'],
  }),
  setting('timezone', timeZone, { help: 'time zone of kernels, terminals and jobs (default: UTC)', commands, effect: ['daemon'] }),
]);

/**
 * Rejects `notebook-dir` in the modes whose containers run on other machines.
 * @throws {UsageError} if the setting is given
 */
export function refuseNotebookDir({ notebookDir }: { readonly notebookDir: string | undefined }): undefined {
  if (notebookDir !== undefined)
    throw new UsageError('notebook-dir applies only to a local cluster, because containers on other machines cannot reach the folder', {
      next: 'Remove the setting and keep the notebooks on the share, or use `./regent up`.',
    });
}

/**
 * Rejects `data` for a cluster whose agents Regent does not manage.
 * @throws {UsageError} if the setting is given
 */
export function refuseData({ data }: { readonly data: readonly string[] | undefined }): undefined {
  if (data !== undefined)
    throw new UsageError('data does not apply to `run`, which cannot mount folders on your agents', {
      next: 'Remove the setting, and mount the folder beside `share` in the storage folder of each agent. See docs/guides/host-folders.md.',
    });
}
