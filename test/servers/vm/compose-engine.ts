/** Docker's data folder for a guest that runs Compose. A guest is offline and too slow to build images, so a test host builds them. */
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { cacheDirectory, nodeImage } from '../../../src/host/image/image.ts';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import { command } from '../../../src/util/process.ts';
import { asUser, startDockerHost } from '../hosts/compose/docker-host.ts';
import { linkOrCopy, thisCheckout } from '../hosts/test-host.ts';

/** Resolves to a folder in the cache. It has this checkout's image, and a cache volume with the node image. */
export async function buildComposeEngine(): Promise<string> {
  const hash = createHash('sha256').update(JSON.stringify([commandVersion(), nodeImage().tag]));
  for (const file of globSync(['Dockerfile', '.dockerignore', 'compose.yaml', 'regent', 'container/*'], { cwd: thisCheckout }).sort())
    hash.update(readFileSync(join(thisCheckout, file)));
  const parent = join(cacheDirectory(), 'vm/compose-engine');
  const folder = join(parent, hash.digest('hex').slice(0, 12));
  if (existsSync(folder)) return folder;

  rmSync(parent, { recursive: true, force: true });
  mkdirSync(parent, { recursive: true });
  await using cleanup = new AsyncDisposableStack();
  const host = await startDockerHost(cleanup);
  await asUser(host, 'docker compose create --build');
  const cached = globSync(join(cacheDirectory(), '{bin,image,etcd-*.tar}'));
  await command('cp', ['--archive', ...cached, host.path('/var/lib/docker/volumes/regent_cache/_data')], { timeoutMs: 600_000 });
  // The host's checkout has other file modes, so its node image has another top layer.
  await asUser(host, 'docker compose run --rm -T regent image; docker compose down; docker builder prune --all --force');
  await host.shutDown();
  const partial = `${folder}.partial`;
  await linkOrCopy(host.path('/var/lib/docker'), partial);
  renameSync(partial, folder);
  return folder;
}
