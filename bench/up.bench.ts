/**
 * The time until Jupyter responds, for `up` and for a minimal script. On the first start, both load the image into an empty engine and
 * create a volume. On a restart, both keep image and volume. All downloads are cached, and the two take turns on one machine.
 */
import { deferCleanup } from './cleanup.ts';
import { takeEqualWeight } from './equal-weight.ts';
import { freePort } from './free-port.ts';
import type { LimitName } from './goals.ts';
import { regent, spread } from './own-cluster.ts';
import { PlainCluster } from './plain-cluster.ts';
import type { Row } from './run.ts';

const firstRounds = 3;
/** The number of restarts after each first start. */
const warmRounds = 2;

export default async function measure(): Promise<readonly Row[]> {
  using weight = takeEqualWeight();
  const [ours, theirs] = [
    { first: [] as number[], warm: [] as number[] },
    { first: [] as number[], warm: [] as number[] },
  ];
  for (let round = 0; round < firstRounds; round += 1) {
    const name = `up${process.pid.toString(36)}`;
    const listen = `127.0.0.1:${await freePort()}`;
    const up = (): number => timed(() => regent('up', '--name', name, '--listen', listen, '--json', '--quiet'));
    using plain = new PlainCluster(weight.cgroupParent);
    using _ours = deferCleanup(() => regent('down', '--name', name, '--purge', '--quiet'));
    theirs.first.push(await plain.up());
    await plain.down();
    ours.first.push(up());
    regent('down', '--name', name, '--quiet');
    for (let restart = 0; restart < warmRounds; restart += 1) {
      theirs.warm.push(await plain.up());
      await plain.down();
      ours.warm.push(up());
      regent('down', '--name', name, '--quiet');
    }
  }
  return [...compared('first start', ours.first, theirs.first, 'up.first'), ...compared('restart', ours.warm, theirs.warm, 'up.restart')];
}

function compared(when: string, ours: readonly number[], theirs: readonly number[], limits: LimitName): readonly Row[] {
  const [regents, scripts] = [spread(ours), spread(theirs)];
  return [
    { what: `Script, ${when}, ${theirs.length} rounds`, measured: scripts.text },
    {
      what: `Regent, ${when}, ${ours.length} rounds`,
      measured: regents.text,
      ratio: scripts.medianMs / regents.medianMs,
      figure: [limits, regents.medianMs / scripts.medianMs],
    },
  ];
}

function timed(work: () => unknown): number {
  const beganMs = performance.now();
  work();
  return performance.now() - beganMs;
}
