/** The CPU weights of a running local cluster. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { clusterCgroup, etcdCgroup, hierarchies, servicesCpuCgroup } from '../../../src/modes/local/host/cgroups.ts';
import { tryRead } from '../../../src/util/files.ts';
import { until } from '../../support/deadline.ts';

/** Asserts that the cluster has the default weight, and on cgroup v1 that exactly its members and its infra etcd have the high one. */
export async function assertOnlyEtcdHasPriority(name: string, members: number): Promise<void> {
  const cpu = hierarchies().find(({ hasCpu }) => hasCpu);
  assert.ok(cpu !== undefined);
  const read = (group: string, file: string): string => tryRead(join(cpu.path, group, file)) ?? '';
  if (cpu.version === 2) return assert.equal(read(clusterCgroup(name), 'cpu.weight'), '100\n');
  assert.equal(read(clusterCgroup(name), 'cpu.shares'), '1024\n');
  for (const pid of read(servicesCpuCgroup(name), 'cgroup.procs').match(/\d+/g) ?? [])
    assert.doesNotMatch(tryRead(`/proc/${pid}/cmdline`) ?? '', /regent_standby|ipykernel/, "a container has the services' weight");
  const programs = (): string =>
    read(etcdCgroup(name), 'cgroup.procs').replaceAll(/(\d+)\n/g, (_, pid: string) => tryRead(`/proc/${pid}/comm`) ?? '');
  await until('every etcd and nothing else has the high weight', () => programs() === 'etcd\n'.repeat(members + 1), 20_000, 100);
}
