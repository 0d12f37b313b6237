/** Builds the node image, the test hosts' root file systems and the earlier releases. Each build uses one CPU, so they run in parallel. */
import { join } from 'node:path';
import { command } from '../../src/util/process.ts';
import { baseArchive } from '../hosts/base.ts';
import { prepareRelease, releaseCommits } from '../hosts/releases.ts';
import { thisCheckout } from '../hosts/test-host.ts';

/** The hosts suite builds what is missing, and fails if the cause persists. */
const reportFailure = (error: unknown): void => void process.stderr.write(`left to the hosts suite: ${String(error)}\n`);

const bases = [baseArchive(12), baseArchive(13)].map((build) => build.catch(reportFailure));
try {
  await command(join(thisCheckout, 'regent'), ['image'], { timeoutMs: 30 * 60_000 });
  await Promise.all(releaseCommits.map((commit) => prepareRelease(commit).catch(reportFailure)));
} finally {
  await Promise.all(bases);
}
