import { statSync } from 'node:fs';
import { MachineError } from '../../domain/errors.ts';
import { cacheDirectory, defaultPackages, nodeImage, type NodeImage } from '../../host/image/image.ts';
import { provideImage } from '../../host/image/provide.ts';
import { isCommandInCopy } from '../../host/versions/manifest.ts';
import { hasCeph, provideCeph } from '../../storage/ceph/programs.ts';
import { runQuietly } from '../../util/phase.ts';
import type { Options } from '../../config/options.ts';
import { phasesOf, printResult, type Output } from '../../util/output.ts';
import { daysSince } from '../../host/image/age.ts';
import { provideNeeds } from '../../host/needs/needs.ts';
import { replicated } from '../../domain/settings/topics/infrastructure.ts';
import { checkHostFor, clusterPrograms } from '../../host/needs/cluster-host.ts';

type ImageOptions = Options & { readonly config?: string; readonly renew?: boolean };

/** Builds the node image if it is missing, and prints its tag and path. For a cluster file without `storage`, also builds Ceph. */
export async function image(options: ImageOptions, output: Output): Promise<number> {
  const { config, renew = false } = options;
  checkHostFor('image', 'image');
  const builds = config === undefined ? undefined : (await import('../../modes/servers/workstation/image.ts')).readBuilds(config);
  const packages = builds?.packages ?? defaultPackages;
  // With the programs too, a later `up` needs no network.
  const isReplicated = process.env['REGENT_STORAGE'] === replicated;
  await provideNeeds(
    { programs: { ...clusterPrograms, ...(isReplicated && { mmdebstrap: 'mmdebstrap' }) }, image: packages, renew },
    output,
  );
  if (isReplicated && !hasCeph(cacheDirectory()))
    await phasesOf(output)('build Ceph', () => provideCeph(cacheDirectory(), () => undefined));
  const { tag, path, basePath } = config === undefined ? await provideDefaultImage() : await provideImage(undefined, packages, runQuietly);
  if (builds?.hasCeph === true) await provideCeph(cacheDirectory(), (line) => output.quiet || output.err(`regent: ${line}\n`));
  const made = statSync(basePath).mtime;
  printResult(output, { tag, path, made }, `${tag}, ${describeAge(made)}\n${path}`);
  return 0;
}

async function provideDefaultImage(): Promise<NodeImage> {
  const built = nodeImage();
  if (built.exists) return built;
  if (process.getuid?.() !== 0 || isCommandInCopy())
    throw new MachineError('the node image is not built yet', {
      next: 'Run this command as root, from a checkout or the installed package.',
    });
  return await provideImage(undefined, defaultPackages, runQuietly);
}

const describeAge = (made: Date): string => `built on ${made.toISOString().slice(0, 10)} (${daysSince(made)} days ago)`;
