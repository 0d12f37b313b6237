/**
 * Builds the node image, the test hosts' root file systems and the earlier releases. Each build uses one CPU, so they run in parallel.
 * `--node-only` builds only the first, and `--skip=FILE` leaves out what only that test file needs.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { baseArchive } from '../../servers/hosts/base.ts';
import { prepareRelease, releaseCommits } from '../../servers/hosts/releases.ts';
import { thisCheckout } from '../../servers/hosts/test-host.ts';

/** The hosts suite builds what is missing, and fails if the cause persists. */
const reportFailure = (error: unknown): void => void process.stderr.write(`left to the hosts suite: ${String(error)}\n`);

const isNodeOnly = process.argv.includes('--node-only');
const isSkipped = (file: string): boolean => process.argv.includes(`--skip=test/servers/hosts/${file}.test.ts`);
const systems = isSkipped('debian-13') ? ([12] as const) : ([12, 13] as const);
const commits = releaseCommits.filter((commit) => !(isSkipped('upgrade') && ['8e28db5', 'ebfde5d'].includes(commit)));
const bases = isNodeOnly ? [] : systems.map((system) => baseArchive(system).catch(reportFailure));
try {
  const [exitCode] = await once(spawn(join(thisCheckout, 'regent'), ['image'], { stdio: 'inherit' }), 'exit');
  if (exitCode !== 0) process.exitCode = 1;
  // One at a time: each links the base layer, and tar fails if a file gets another link while it is read.
  else if (!isNodeOnly) for (const commit of commits) await prepareRelease(commit).catch(reportFailure);
} finally {
  await Promise.all(bases);
}
