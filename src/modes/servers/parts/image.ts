/** Makes the uploaded node image available to the host's agent. An earlier image stays for as long as its archive does. */
import { existsSync, readdirSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { loadImage } from '../../../adapters/docker/load-image.ts';
import type { HookContext, Part } from '../part.ts';
import { containerizerOf, dockerHost, imageFolder } from './engines/layout.ts';
import { ensureLink } from './engines/link.ts';

async function loadIntoDocker({ deployment, paths, run, report }: HookContext, obsoleteTags: readonly string[]): Promise<void> {
  const { tag, archive } = deployment.image;
  const engine = deployment.mesos.kind === 'embedded' ? ['-H', dockerHost(paths)] : [];
  const docker = (...args: readonly string[]): Promise<string> => run('docker', [...engine, ...args], { timeoutMs: 600_000 });
  // Docker refuses to remove an image that a container uses.
  if (obsoleteTags.length > 0) await docker('image', 'rm', ...obsoleteTags).catch(() => '');
  if ((await docker('image', 'ls', '--quiet', tag)).trim() !== '') return;
  await loadImage(run, engine, archive);
  report(`loaded image ${tag}`);
}

export const image: Part = {
  name: 'image',
  isHeavy: true,
  runsOn: () => true,
  resources: () => ({}),

  async prepare(context) {
    const { deployment, paths } = context;
    const folder = imageFolder(paths);
    ensureLink(join(folder, `${deployment.image.tag}.tar`), deployment.image.archive);
    const dangling = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((link) => !existsSync(join(folder, link)));
    const obsoleteTags = dangling.map((link) => link.replace(/\.tar$/, ''));
    if (containerizerOf(deployment) === 'docker') await loadIntoDocker(context, obsoleteTags);
    for (const link of dangling) unlinkSync(join(folder, link));
  },
};
