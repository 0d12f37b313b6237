/**
 * The time from SIGKILL of a follower's container until it is replaced: by Regent, which must first notice the loss, and by a script that
 * kills the container itself. They take turns on one machine, and one observer chooses the victim and stops the clock for both.
 * The script's share is replicated, so Regent's is too.
 */
import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { comparedRow } from './compare.ts';
import { takeEqualWeight } from './equal-weight.ts';
import { regent, replicatedStorage, withCluster } from './own-cluster.ts';
import { PlainCluster } from './plain-cluster.ts';
import { ElectionError, timeRepair } from './repair-observer.ts';
import { inOrderOf, roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(9);
/** etcd refuses membership changes until all members have been connected for 5 s. Regent also starts a standby Jupyter in this time. */
const restMs = 6_000;

export default function measure(): Promise<readonly Row[]> {
  return withCluster(async ({ name, dockerHost }) => {
    using weight = takeEqualWeight();
    using plain = new PlainCluster(weight.cgroupParent);
    await plain.up();
    const ours: number[] = [];
    const theirs: number[] = [];
    for (let round = 0; ours.length < rounds; round += 1) {
      const turns = {
        script: () => timeRepair(plain.dockerHost, round, ({ address }) => plain.replace(address)),
        regent: () => timeRepair(dockerHost, round, ({ id }) => promisify(execFile)('docker', ['-H', dockerHost, 'kill', id])),
      };
      const tookMs = { script: NaN, regent: NaN };
      try {
        for (const side of inOrderOf(round, ['script', 'regent'] as const)) {
          // Waits until the cluster is healthy.
          regent('up', '--name', name, '--json', '--quiet');
          await pause(restMs);
          tookMs[side] = await turns[side]();
        }
        ours.push(tookMs.regent);
        theirs.push(tookMs.script);
      } catch (error) {
        if (!(error instanceof ElectionError) || round - ours.length >= rounds) throw error;
        process.stderr.write(`round ${round + 1} is discarded on both sides: ${error.message}\n`);
      }
    }
    return [comparedRow({ what: 'Replace a follower', limits: 'repair.follower' }, theirs, ours)];
  }, replicatedStorage);
}
