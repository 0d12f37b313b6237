/**
 * Blocks Raft traffic between the containers' etcd members. No client can then get a write acknowledged, while each member still reports
 * its status and serves snapshots. The rules are in the containers' network namespaces and disappear with them.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../../domain/errors.ts';
import { tryCommand } from '../../../util/process.ts';
import { clusterPids } from '../host/cgroups.ts';
import { clusterPaths } from '../description.ts';
import { programOf } from '../host/processes.ts';

const table = 'ip regent-down';
/** Adding the table first lets the deletion succeed if it does not exist. */
const removal = `add table ${table}\ndelete table ${table}\n`;
const rules = `table ${table} {
  chain input {
    type filter hook input priority 0;
    tcp dport 2380 drop
    tcp sport 2380 drop
  }
}
`;

/** Lets `up` find the block of an interrupted `down`. */
const markerOf = (name: string): string => join(clusterPaths(name).run, 'replication-blocked');

/** The init processes of the cluster's containers. Containers that a user started in the same engine are left out. */
export function containerPids(name: string): readonly number[] {
  return clusterPids(name).filter((pid) => programOf(pid) === 'tini' && existsSync(`/proc/${pid}/root/etc/regent/etcd.env`));
}

/** @throws {MachineError} if the rules cannot be installed in a running container */
export async function blockReplication(name: string): Promise<void> {
  writeFileSync(markerOf(name), '');
  await applyInContainers(name, removal + rules);
}

/** Does nothing unless replication is blocked. */
export async function unblockReplication(name: string): Promise<void> {
  if (!existsSync(markerOf(name))) return;
  await applyInContainers(name, removal);
  rmSync(markerOf(name));
}

async function applyInContainers(name: string, script: string): Promise<void> {
  for (const pid of containerPids(name)) {
    const { exitCode, stderr } = await tryCommand('nsenter', [`--target=${pid}`, '--net', 'nft', script]);
    if (exitCode !== 0 && programOf(pid) !== null) throw new MachineError(`nft failed in a container of ${name}: ${stderr.trim()}`);
  }
}
