/** A local cluster's processes share one CPU weight. A baseline gets the same cgroups, so that other load slows both alike. Needs root. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { containersCgroup, createCpuGroups, hierarchies, removeCgroups, clusterCgroup } from '../src/modes/local/host/cgroups.ts';
import { deferCleanup } from './cleanup.ts';

/** Gives this process and those that it starts the same weight, and returns the control group for a baseline's containers. */
export function takeEqualWeight(): Disposable & { readonly cgroupParent: string } {
  const name = `baseline${process.pid.toString(36)}`;
  const cpu = hierarchies().find(({ hasCpu }) => hasCpu);
  const membership = cpu?.version === 2 ? /^0::(.*)$/m : /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m;
  const original = membership.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
  const moveTo = (group: string): void => {
    if (cpu !== undefined) writeFileSync(join(cpu.path, group, 'cgroup.procs'), String(process.pid));
  };
  const cleanup = deferCleanup(() => {
    moveTo(original);
    removeCgroups(clusterCgroup(name));
  });
  createCpuGroups(name, ['services', 'containers']);
  moveTo(`${clusterCgroup(name)}/services`);
  return { ...cleanup, cgroupParent: containersCgroup(name) };
}
