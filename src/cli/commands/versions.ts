import { posix } from 'node:path';
import type { Options } from '../../config/options.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { fromJupyterRoot } from '../../domain/mesos/task-info.ts';
import { formatSize, formatTime } from '../../operations/backup/format.ts';
import { findCluster } from '../../modes/find-target.ts';
import { loginTo, type Login } from '../../operations/ssh/login.ts';
import { compareVersion, listVersions, purgeVersions, restoreVersion, type FileVersion } from '../../operations/ssh/versions.ts';
import { printResult, table, warn, type Output } from '../../util/output.ts';
import { confirm } from '../confirm.ts';

type VersionsOptions = Options & { readonly against?: string; readonly to?: string; readonly yes?: boolean };

interface Request {
  /** Relative to Jupyter's root, which is `.`. */
  readonly path: string;
  readonly id: string | undefined;
  readonly to: string;
  readonly options: VersionsOptions;
}

const actions = { list, diff, restore, purge };
const actionOfOption = { against: 'diff', to: 'restore' } as const;
const isAction = (word = ''): word is keyof typeof actions => Object.hasOwn(actions, word);
const usage = { next: 'Run `./regent versions --help`.' };

export async function versions(options: VersionsOptions, output: Output, args: readonly string[], connect = findLeader): Promise<number> {
  const [first] = args;
  if (!isAction(first) && args.length > 1) throw new UsageError(`"${first}" is not one of ${Object.keys(actions).join(', ')}`, usage);
  const action = isAction(first) ? first : 'list';
  const [given, id] = isAction(first) ? args.slice(1) : args;
  if (action !== 'list' && given === undefined) throw new UsageError(`${action} needs a path`, usage);
  if (action === 'list' && id !== undefined) throw new UsageError('list takes only a path', usage);
  for (const [option, owner] of Object.entries(actionOfOption))
    if (option in options && action !== owner) throw new UsageError(`--${option} applies only to ${owner}`, usage);
  const path = notebookPath(given ?? '.');
  const to = options.to === undefined ? path : notebookPath(options.to);
  await actions[action](await connect(options), { path, id, to, options }, output);
  return 0;
}

async function findLeader(options: Options): Promise<Login> {
  const cluster = await findCluster(options);
  return loginTo(cluster, `${cluster.name}-0`, await cluster.containers(), 'regent');
}

function notebookPath(given: string): string {
  const path = posix.normalize(fromJupyterRoot(given));
  if (given === '' || /^(\/|\.\.(\/|$))/.test(path)) throw new UsageError(`"${given}" is not a path in /shared/notebooks`, usage);
  return path.replace(/\/$/, '');
}

function formatFileSize(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  return bytes < 2 ** 20 ? `${(bytes / 1024).toFixed(1)} KiB` : formatSize(bytes);
}

async function list(leader: Login, { path }: Request, output: Output): Promise<void> {
  const history = await listVersions(leader, path);
  if (!history.enabled) warn(output, 'history is off, because versions-size is 0');
  const hasAuthors = history.versions.some(({ author }) => author !== undefined);
  const rows = history.versions.map((version) => [
    version.id,
    formatTime(version.atMs),
    version.kind,
    formatFileSize(version.bytes),
    ...(hasAuthors ? [version.author?.replace(/\s/g, '�') ?? '-'] : []),
    version.path.replace(/[\n\t]/g, '�') + (version.type === 'directory' ? '/' : ''),
  ]);
  const none = path === '.' ? 'No deleted files.' : `"${path}" has no earlier versions.`;
  const heading = ['ID', 'TIME', 'KIND', 'SIZE', ...(hasAuthors ? ['BY'] : []), 'PATH'];
  printResult(output, { path, ...history }, rows.length === 0 ? none : table([heading, ...rows]));
}

async function diff(leader: Login, request: Request, output: Output): Promise<void> {
  const { path, options } = request;
  const id =
    request.id ?? (await findVersion(leader, request, ({ isSameAsFile }) => isSameAsFile !== true || options.against !== undefined)).id;
  const text = await compareVersion(leader, path, id, options.against);
  const header = `--- ${path}\t${id}\n+++ ${path}\t${options.against ?? 'current'}`;
  printResult(output, { path, id, diff: text }, text === '' ? 'No differences.' : `${header}\n${text}`);
}

async function restore(leader: Login, request: Request, output: Output): Promise<void> {
  const { path, to } = request;
  const { id, kind, type, atMs, omittedFiles, isDeletedOutside } = await findVersion(leader, request);
  if (request.id === undefined && kind !== 'deleted')
    throw new UsageError(`restoring "${path}" needs the id of a version`, { next: `The newest is ${id}, of ${formatTime(atMs)}.` });
  const replacedCopy = await restoreVersion(leader, path, id, to, request.id !== undefined);
  if (replacedCopy !== null) warn(output, `the history cannot hold the content that was replaced, so it is now in "${replacedCopy}"`);
  if (type === 'directory' && isDeletedOutside === true)
    warn(output, 'the folder was removed outside Jupyter, so it has only the files that had versions');
  if (omittedFiles > 0) warn(output, `the folder lacks ${omittedFiles} of its files, which exceeded the size limits`);
  printResult(output, { path: to, id, omittedFiles, replacedCopy }, `Restored "${to}" as of ${formatTime(atMs)}.`);
}

async function purge(leader: Login, { path, id, options }: Request, output: Output): Promise<void> {
  const what = `${id === undefined ? 'the history' : `version ${id}`} of ${path === '.' ? 'all files' : `"${path}"`}`;
  const all = id === undefined ? `${what}, including the copies in .ipynb_checkpoints` : what;
  if (options.yes !== true && !(process.stdin.isTTY && (await confirm(`Permanently delete ${all}?`))))
    throw new RegentError('REGENT_CANCELLED', 'nothing was purged', { next: `To permanently delete ${all}, add --yes.` });
  await purgeVersions(leader, path, id);
  printResult(output, { path, id, purged: true }, `Purged ${what}.`);
}

/** Finds a version by id. Without an id, returns the newest preferred version, or else the newest. */
async function findVersion(
  leader: Login,
  { path, id }: Request,
  isPreferred: (version: FileVersion) => boolean = () => true,
): Promise<FileVersion> {
  const history = await listVersions(leader, path);
  const candidates = history.versions.filter((version) => version.path === path && (id === undefined || version.id === id));
  const found = candidates.find(isPreferred) ?? candidates[0];
  if (found !== undefined) return found;
  throw new UsageError(`"${path}" has no ${id === undefined ? 'earlier versions' : `version "${id}"`}`, {
    next: 'Run `./regent versions list` with the path of the file or its folder.',
  });
}
