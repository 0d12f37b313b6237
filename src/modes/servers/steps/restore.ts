/** Loads a backup once the share and the infra etcd work, and before any daemon starts. */
import { controlHosts } from '../deployment.ts';
import type { Session } from './session.ts';

const batchBytes = 2 ** 21;

export async function loadBackup(session: Session): Promise<void> {
  const { backup, onDetail } = session.environment;
  const [host] = controlHosts(session);
  if (backup === undefined || host === undefined) return;
  const server = session.serverOf(host);
  if (session.record.restore?.step === 'files') {
    let sentBytes = 0;
    for await (const batch of inBatches(backup.readArchive())) {
      await server.call('restoreFiles', backup.id, batch.toString('base64'));
      onDetail(`restored ${Math.round((sentBytes += batch.length) / 2 ** 20)} MiB`);
    }
    session.report.notes.push(...(await server.call('restoreFiles', backup.id, null)));
    await session.commit({ restore: { backupId: backup.id, step: 'secrets' } });
  }
  if (session.record.restore?.step === 'secrets') {
    await server.call('apply', 'daemon', 'install');
    await server.call('finishRestore', backup.secrets);
    await session.commit({ restore: { backupId: backup.id, step: 'start' } });
  }
}

async function* inBatches(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const batch: Buffer[] = [];
  for await (const chunk of chunks) {
    batch.push(chunk);
    if (batch.reduce((sum, { length }) => sum + length, 0) >= batchBytes) yield Buffer.concat(batch.splice(0));
  }
  yield Buffer.concat(batch);
}
