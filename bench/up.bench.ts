/**
 * The time until Jupyter responds, for `up` and for a minimal script. On the first start, both load the image into an empty engine and
 * create a replicated share: GlusterFS for the script, CephFS for Regent. On a restart, both keep image and share. All downloads are
 * cached, and the two take turns on one machine.
 */
import { cacheDirectory } from '../src/host/cache.ts';
import { provideCeph } from '../src/storage/ceph/programs.ts';
import { deferCleanup } from './cleanup.ts';
import { comparedRow } from './compare.ts';
import { takeEqualWeight } from './equal-weight.ts';
import { freePort } from './free-port.ts';
import { regent, replicatedStorage } from './own-cluster.ts';
import { PlainCluster } from './plain-cluster.ts';
import { roundsOr, takeTurns } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(6);
const subjects = [
  ['first', 'First start'],
  ['restart', 'Restart'],
] as const;
type Starts = Readonly<Record<'first' | 'restart', number>>;

export default async function measure(): Promise<readonly Row[]> {
  // The script goes first, and cannot build the image that it loads.
  regent('image');
  // Otherwise, Regent's first round would include this build.
  await provideCeph(cacheDirectory(), (line) => process.stderr.write(`${line}\n`));
  using weight = takeEqualWeight();
  const [theirs = [], ours = []] = await takeTurns(rounds, [() => timeScript(weight.cgroupParent), timeRegent]);
  return subjects.map(([key, what]) => {
    const msOf = (starts: Starts): number => starts[key];
    return comparedRow({ what, limits: `up.${key}` }, theirs.map(msOf), ours.map(msOf));
  });
}

async function timeScript(cgroupParent: string): Promise<Starts> {
  using plain = new PlainCluster(cgroupParent);
  const first = await plain.up();
  await plain.down();
  const restart = await plain.up();
  await plain.down();
  return { first, restart };
}

async function timeRegent(): Promise<Starts> {
  const name = `up${process.pid.toString(36)}`;
  const listen = `127.0.0.1:${await freePort()}`;
  const up = (): number => timed(() => regent('up', '--name', name, '--listen', listen, ...replicatedStorage, '--json', '--quiet'));
  using _cluster = deferCleanup(() => regent('down', '--name', name, '--purge', '--quiet'));
  const first = up();
  regent('down', '--name', name, '--quiet');
  return { first, restart: up() };
}

function timed(work: () => unknown): number {
  const beganMs = performance.now();
  work();
  return performance.now() - beganMs;
}
