/**
 * Builds the node image, the test hosts' root file systems and the earlier releases. Each build uses one CPU, so they run in parallel.
 * `--for=FILE` names a test file that will run, without `.test.ts`. Only what these files need is built.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { baseArchive } from '../../servers/hosts/base.ts';
import { lastRelease, olderReleasesToOpen, prepareRelease } from '../../servers/hosts/releases.ts';
import { thisCheckout } from '../../servers/hosts/test-host.ts';

/** A test builds what is missing, and fails if the cause persists. */
const reportFailure = (error: unknown): void => void process.stderr.write(`left to the tests: ${String(error)}\n`);

const willRun = (files: RegExp): boolean => process.argv.some((argument) => argument.startsWith('--for=') && files.test(argument));

const commits = [
  ...(willRun(/hosts\/stopped-releases$/) ? olderReleasesToOpen : []),
  ...(willRun(/\/journey\/|rig\/upgrade$|hosts\/upgrade-rolling$/) ? [lastRelease] : []),
].map(({ commit }) => commit);
const systems = ([12, 13] as const).filter((system) => willRun(system === 12 ? /test\/servers\// : /hosts\/debian-13$/));
const bases = systems.map((system) => baseArchive(system).catch(reportFailure));
try {
  const [exitCode] = await once(spawn(join(thisCheckout, 'regent'), ['image'], { stdio: 'inherit' }), 'exit');
  if (exitCode !== 0) process.exitCode = 1;
  // One at a time: each links the base layer, and tar fails if a file gets another link while it is read.
  else for (const commit of commits) await prepareRelease(commit).catch(reportFailure);
} finally {
  await Promise.all(bases);
}
