/** What the storage's processes cost on test hosts: CephFS', or GlusterFS' in release 0.8.0. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { tryRead } from '../../src/util/files.ts';
import type { Site } from '../../test/servers/hosts/site/site.ts';

const storageUnit = /\/regent-[^/\n]+-(ceph-\w+|storage-keeper|share|glusterd|bricks)\.service/;
const tickMs = 10;

const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);

/** Their folders in /proc. */
const processesOf = ({ servers }: Site): readonly string[] =>
  servers.flatMap(({ host }) =>
    readdirSync(host.path('/proc'))
      .filter((entry) => /^\d+$/.test(entry))
      .map((pid) => host.path(`/proc/${pid}`))
      .filter((folder) => storageUnit.test(tryRead(`${folder}/cgroup`) ?? '')),
  );

/** User and system time, including that of children that have exited. */
const ticksOf = (folder: string): number => sum(tryRead(`${folder}/stat`)?.split(') ').at(-1)?.split(' ').slice(11, 15).map(Number) ?? []);
const pssKibOf = (folder: string): number => Number(/^Pss: +(\d+)/m.exec(tryRead(`${folder}/smaps_rollup`) ?? '')?.[1] ?? 0);

/** Resolves to the mean per host: the CPU time in ms per minute, and the proportional set size in MiB. */
export async function measureStorage(site: Site, durationMs: number): Promise<{ readonly cpu: number; readonly memory: number }> {
  const { length } = site.servers;
  const total = (valueOf: (folder: string) => number): number => sum(processesOf(site).map(valueOf));
  assert.ok(processesOf(site).length >= 2 * length, "the storage's processes were not found");
  const before = total(ticksOf);
  await delay(durationMs);
  // Less than a tick cannot be measured.
  const cpuMs = Math.max(1, total(ticksOf) - before) * tickMs;
  return { cpu: (cpuMs * 60_000) / durationMs / length, memory: total(pssKibOf) / 1_024 / length };
}
