/** Streams the archive of the share from a container. It has its own SSH connection, so that it delays no failover. */
import { addAbortListener, once } from 'node:events';
import { RegentError } from '../../domain/errors.ts';
import { connect, type SshOptions } from '../ssh/connection.ts';
import { acrossReload } from '../ssh/reload.ts';

const program = '/usr/lib/regent/python/regent_backup.py';
/** Failures that another attempt avoids. A network file system can fail a read of a file that another client replaces at that moment. */
const replacedMeanwhile = /(: Stale file handle|^the packages changed while they were read)$/;

/**
 * Streams the backup archive from a container over SSH.
 * @throws {RegentError} `REGENT_BACKUP_INCOMPLETE` or `REGENT_BACKUP_STALE_FILE`, possibly after the last chunk
 */
export async function* archiveFromNode(
  ssh: SshOptions,
  snapshotKey: string,
  signal: AbortSignal,
  warn: (message: string) => void,
): AsyncGenerator<Buffer> {
  const connection = await acrossReload(() => connect(ssh));
  using _abort = addAbortListener(signal, () => connection.close());
  try {
    const channel = await connection.exec(`exec /usr/lib/regent/expendable python3 -ISEB ${program}`);
    let stderr = '';
    channel.stderr.setEncoding('utf8').on('data', (text: string) => (stderr = (stderr + text).slice(-65_536)));
    const ended = Promise.all([once(channel, 'close'), once(channel.stderr, 'end')]);
    ended.catch(() => undefined);
    channel.end(`${snapshotKey}\n`);
    yield* channel.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
    const [[status]] = (await ended) as [[number | null | undefined], unknown];
    const lastLine = stderr.trim().split('\n').at(-1) ?? '';
    if (status === 0) return (JSON.parse(lastLine) as readonly unknown[]).forEach((warning) => warn(String(warning)));
    const reason = typeof status === 'number' ? lastLine.slice(-300) : 'the container or its backup process stopped';
    const code = replacedMeanwhile.test(reason) ? 'REGENT_BACKUP_STALE_FILE' : 'REGENT_BACKUP_INCOMPLETE';
    throw new RegentError(code, `cannot read all of the cluster's data: ${reason}`, {
      next: 'Earlier backups are unchanged. Check `./regent status`, and try again.',
    });
  } finally {
    connection.close();
  }
}
