/**
 * The first `up` in a fresh copy of the last release and of the current commit, with empty caches. The host's Debian packages are installed
 * beforehand, because only the first run would have to install them.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { installationRoot } from '../src/util/installation.ts';
import { lastRelease } from '../test/servers/hosts/releases.ts';
import { deferCleanup } from './cleanup.ts';
import { comparedRow } from './compare.ts';
import { freePort } from './free-port.ts';
import { regent } from './own-cluster.ts';
import { roundsOr, takeTurns } from './rounds.ts';
import type { Row } from './run.ts';

type Start = Readonly<Record<'totalMs' | 'silenceMs', number>>;

const subjects = [
  ['totalMs', { what: 'First start from empty caches', limits: 'release.coldStart' }],
  ['silenceMs', { what: 'Longest time without output' }],
] as const;

export default async function measure(): Promise<readonly Row[]> {
  regent('image');
  const [theirs = [], ours = []] = await takeTurns(roundsOr(2), [() => timeStart(lastRelease.commit), () => timeStart('HEAD')]);
  return subjects.map(([key, subject]) => {
    const msOf = (start: Start): number => start[key];
    return comparedRow(subject, theirs.map(msOf), ours.map(msOf));
  });
}

async function timeStart(commit: string): Promise<Start> {
  const checkout = mkdtempSync('/var/tmp/regent-cold-');
  using _checkout = deferCleanup(() => rmSync(checkout, { recursive: true, force: true }));
  chmodSync(checkout, 0o755);
  const archive = join(checkout, 'source.tar');
  execFileSync('git', ['-C', installationRoot, '-c', 'tar.umask=022', 'archive', '--output', archive, commit]);
  execFileSync('tar', ['--extract', '--file', archive, '--directory', checkout]);

  const name = `cold${process.pid.toString(36)}`;
  const args = ['up', '--name', name, '--listen', `127.0.0.1:${await freePort()}`];
  const env = { ...process.env, REGENT_CACHE: join(checkout, '.cache'), PIP_CACHE_DIR: join(checkout, '.cache/pip') };
  using _cluster = deferCleanup(() => regent('down', '--name', name, '--purge', '--quiet'));
  const beganMs = performance.now();
  const up = spawn(join(checkout, 'regent'), args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let printedMs = beganMs;
  let silenceMs = 0;
  up.stderr.on('data', (chunk: Buffer) => {
    process.stderr.write(chunk);
    silenceMs = Math.max(silenceMs, performance.now() - printedMs);
    printedMs = performance.now();
  });
  await once(up, 'exit');
  assert.equal(up.exitCode, 0, `up failed at ${commit}`);
  return { totalMs: performance.now() - beganMs, silenceMs };
}
