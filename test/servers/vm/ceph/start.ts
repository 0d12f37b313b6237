/** start.ts PROGRAMS FOLDER: runs in the guest. Starts three replicas on loopback, and mounts the share at FOLDER/0/share and FOLDER/1/share. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cephStorage } from '../../../../src/storage/ceph/ceph.ts';
import { spaceFile, type CephHost } from '../../../../src/storage/ceph/host.ts';
import { createKeys } from '../../../../src/storage/ceph/keys.ts';
import type { StorageService } from '../../../../src/storage/storage.ts';
import { command } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';

const [programs = '', root = ''] = process.argv.slice(2);
const [id, keys, storeMib] = [randomUUID(), createKeys(), 4_096];
const members = [0, 1, 2].map((replica) => ({ name: `host${replica}`, address: `127.0.0.${replica + 1}`, replica }));
const report = (change: string): void => void process.stderr.write(`${change}\n`);

const replicas = members.map((self) => {
  const folder = (name: string): string => {
    const path = join(root, String(self.replica), name);
    mkdirSync(path, { recursive: true });
    return path;
  };
  const folders = { programs, config: folder('config'), data: folder('data'), run: folder('run'), share: folder('share') };
  const host: CephHost = { id, self, members, storeMib, folders };
  const storage = cephStorage(host, keys);
  for (const { path, content } of storage.files) writeFileSync(path, content);
  const start = async (...services: readonly StorageService[]): Promise<void> => {
    for (const service of services)
      await command('systemd-run', ['--quiet', `--unit=${self.name}-${service.name}`, '--property=Restart=always', ...service.command]);
  };
  return { host, storage, start };
});

await Promise.all(
  replicas.map(async ({ storage, start }) => {
    await storage.create((monitor) => start(...storage.servers.filter(({ name }) => name === monitor)), report);
    await start(...storage.servers.filter(({ name }) => name !== 'ceph-mon'));
  }),
);
await replicas[0]?.storage.configure(report);

const clients = replicas.slice(0, 2);
for (const { host, storage, start } of clients) {
  // No keeper runs here, and a client waits for this file.
  writeFileSync(spaceFile(host), `${storeMib * 2 ** 20} ${storeMib * 2 ** 20}`);
  await start(storage.mount);
}
const isMounted = (): boolean =>
  clients.every(({ host }) => readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${host.folders.share} `));
await until('the share is mounted', isMounted, 120_000, 200);
