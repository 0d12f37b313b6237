/** Loads a backup into a new deployment, on a control host whose daemon is configured but has never started. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { parse } from 'yaml';
import { finishShareRestore, restoreShare } from '../../../adapters/backup/restore-share.ts';
import { importSecrets } from '../../../adapters/backup/stored-secrets.ts';
import { infraEtcdFrom } from '../../../adapters/store/infra-etcd.ts';
import { settingsOf, type Secrets } from '../deployment.ts';
import type { Placement } from '../part.ts';

const shareOf = ({ deployment, paths }: Placement): string => join(settingsOf(deployment).storage ?? paths.storage, 'share');

export class ShareRestore {
  readonly #archive = new PassThrough();
  readonly #restored: Promise<readonly string[]>;

  constructor(placement: Placement, backupId: string) {
    // A resumed restore may finish without reading the archive.
    this.#restored = restoreShare(shareOf(placement), backupId, () => this.#archive).finally(() => this.#archive.resume());
    // The next call reports a failure.
    this.#restored.catch(() => undefined);
  }

  async write(chunk: Buffer): Promise<void> {
    if (!this.#archive.write(chunk)) await Promise.race([this.#restored, once(this.#archive, 'drain').catch(() => this.#restored)]);
  }

  /** Resolves to warnings. */
  end(): Promise<readonly string[]> {
    this.#archive.end();
    return this.#restored;
  }
}

export async function finishRestore(placement: Placement, secrets: Secrets): Promise<void> {
  const { deployment, paths } = placement;
  const config = Object.entries(parse(readFileSync(paths.daemonConfig, 'utf8')) as object);
  const settings = settingsOf({ values: Object.fromEntries(config.map(([flag, value]) => [flag, String(value)])) });
  const servers = infraEtcdFrom(settings.infraEtcd ?? [], settings);
  await importSecrets({ servers, clusterName: deployment.name, keyFile: paths.keyFile }, secrets);
  await finishShareRestore(shareOf(placement));
}
