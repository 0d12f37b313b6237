/** Copies a share to another storage, with contents, owners, modes, times, links, ACLs and extended attributes. */
import { MachineError } from '../domain/errors.ts';
import { command, tryCommand } from '../util/process.ts';

export interface ShareSource {
  readonly folder: string;
  /** A command that makes `folder` readable, and then runs the command that follows it. */
  readonly wrapper: readonly string[];
  /** rsync patterns of the storage's own files. */
  readonly excluded?: readonly string[];
}

const preserved = ['--archive', '--hard-links', '--acls', '--xattrs', '--numeric-ids', '--open-noatime', '--modify-window=-1'];
/** These attributes belong to the storage or the host, and no notebook can set them. `--acls` copies the ACLs. */
const skipped = ['trusted.*', 'system.*', 'security.selinux'].map((pattern) => `--filter=-x ${pattern}`);
/** Kills the whole process tree when this process dies, so that an interrupted copy never writes beside the next one. */
const contained = ['--pdeathsig=KILL', 'unshare', '--pid', '--mount-proc', '--kill-child'];

/** A file that differs only in a time before 1970 or after 2105, which CephFS cannot store. */
const unstorableTime = /^\..\.\.t\.{6} (1[0-8]|19[0-6]|210[6-9]|21[1-9]|2[2-9])/;

/** Fills an empty folder, and makes it durable. Access times are kept to the second. @throws {MachineError} if a file cannot be read or written */
export async function copyShare(source: ShareSource, target: string): Promise<void> {
  // Without `--inplace`, each file would also be renamed.
  await rsync(source, target, ['--sparse', '--atimes', '--inplace']);
  await command('sync', ['--file-system', target], { timeoutMs: Infinity });
}

/** Reads both sides in full. @throws {MachineError} if they differ in anything that `copyShare` copies, except access times */
export async function requireSameFiles(source: ShareSource, target: string): Promise<void> {
  const listed = await rsync(source, target, ['--dry-run', '--checksum', '--delete', '--out-format=%i %M %n']);
  const [first, ...others] = listed.split('\n').filter((line) => line !== '' && !unstorableTime.test(line));
  if (first === undefined) return;
  // Each line starts with 11 characters that itemize the difference, and the time.
  throw new MachineError(
    `the copy differs in "${first.replace(/^.{11} \S+ /, '')}"${others.length === 0 ? '' : ` and ${others.length} more`}`,
  );
}

async function rsync({ folder, wrapper, excluded = [] }: ShareSource, target: string, options: readonly string[]): Promise<string> {
  const filters = [...skipped, ...excluded.map((pattern) => `--exclude=${pattern}`)];
  const args = [...contained, ...wrapper, 'rsync', ...preserved, ...filters, ...options, `${folder}/`, `${target}/`];
  const { exitCode, stdout, stderr } = await tryCommand('setpriv', args, { timeoutMs: Infinity });
  if (exitCode !== 0) throw new MachineError(stderr.trim().split('\n')[0] || `rsync exited with ${exitCode}`);
  return stdout;
}
