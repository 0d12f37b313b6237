/** Runs CephFS on the agents. Its programs are in their agent's network, but in the host's mount namespace, so that Docker sees the share. */
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MachineError, errorMessageOf } from '../../../../domain/errors.ts';
import { hint } from '../../../../domain/hint.ts';
import { cacheDirectory } from '../../../../host/image/image.ts';
import { chownShare } from '../../../../host/owned-folder.ts';
import { lowMemoryFlags, regentProgram, type Runtime } from '../../../../host/program.ts';
import { cephStorage } from '../../../../storage/ceph/ceph.ts';
import { replicaCount, type CephHost, type CephMember } from '../../../../storage/ceph/host.ts';
import { cephRootName } from '../../../../storage/ceph/programs.ts';
import type { Storage } from '../../../../storage/storage.ts';
import { replaceFile, tryReadJson } from '../../../../util/files.ts';
import { agentFolders } from '../../agents/agent-mounts.ts';
import type { LocalAgent, LocalCluster } from '../../description.ts';
import { isMountPoint } from '../../host/mounts.ts';
import { awaitReady, logTail, pollStartup } from '../../host/service-logs.ts';
import { addService, startService } from '../../host/services.ts';
import { readCephRecord, replicaFolder, writeCephRecord, type CephRecord } from './record.ts';

export const serviceOn = (agent: LocalAgent, service: string): string => `${service}-${agent.name}`;

const runFolder = ({ runDir }: LocalCluster, agent: LocalAgent): string => join(runDir, 'agents', agent.name, 'ceph');
const hostFileOf = (cluster: LocalCluster, agent: LocalAgent): string => join(runFolder(cluster, agent), 'config/host.json');
const inNetwork = ({ netns }: LocalAgent, command: readonly string[]): readonly string[] => ['nsenter', `--net=${netns}`, ...command];

function requireRecord({ stateDir, name }: LocalCluster): CephRecord {
  const record = readCephRecord(stateDir);
  if (record === null) throw new MachineError(`the keys of the replicated storage of ${name} are missing`);
  return record;
}

/** The storage of an agent, as the last start has set it up; `null` if none has. Without keys, it cannot create anything. */
export function storageOn(cluster: LocalCluster, agent: LocalAgent, keys: CephRecord['keys'] = {}): Storage | null {
  const host = tryReadJson<CephHost>(hostFileOf(cluster, agent));
  return host && cephStorage(host, keys);
}

export function addCephServices(cluster: LocalCluster, services: string, runtime: Runtime): void {
  const { id, keys, storeMib } = requireRecord(cluster);
  const programs = join(cluster.isVersioned === true ? join(runtime.sourceDir, '.cache') : cacheDirectory(), cephRootName());
  const memberOf = ({ name, address }: LocalAgent, k: number): CephMember => ({ name, address, replica: k < replicaCount ? k : null });
  for (const [k, agent] of cluster.agents.entries()) {
    const [run, config] = [runFolder(cluster, agent), dirname(hostFileOf(cluster, agent))];
    const folders = { programs, config, run, data: replicaFolder(cluster.stateDir, k), share: agentFolders(cluster, agent).share };
    const host = { id, self: memberOf(agent, k), members: cluster.agents.map(memberOf), storeMib, folders };
    const { files, servers, mount } = cephStorage(host, keys);
    mkdirSync(config, { recursive: true, mode: 0o700 });
    for (const { path, content } of files) replaceFile(path, content, { mode: 0o600 });
    for (const { name, command } of servers)
      addService(services, cluster.logDir, { name: serviceOn(agent, name), command: inNetwork(agent, command) });
    addService(services, cluster.logDir, {
      name: serviceOn(agent, mount.name),
      // If the parent's mount is lost, its replacement would hide a share that was mounted first.
      before: [`until grep -qF ' ${agent.storageDir} ' /proc/self/mountinfo; do sleep 0.2; done`],
      command: inNetwork(agent, mount.command),
    });
  }
  addKeepers(cluster, services, runtime);
}

/** The only services of the storage that run Regent's code. */
export function addKeepers(cluster: LocalCluster, services: string, runtime: Runtime): void {
  for (const agent of cluster.agents) {
    const program = regentProgram(runtime, 'keep-storage.ts', [hostFileOf(cluster, agent)], lowMemoryFlags);
    addService(services, cluster.logDir, {
      ...program,
      name: serviceOn(agent, 'storage-keeper'),
      command: inNetwork(agent, program.command),
    });
  }
}

export async function startCeph(cluster: LocalCluster, services: string): Promise<void> {
  const record = requireRecord(cluster);
  const ignore = (): void => undefined;
  const [first] = await Promise.all(
    cluster.agents.map(async (agent) => {
      const storage = storageOn(cluster, agent, record.keys);
      if (storage === null) throw new MachineError(`the storage of ${agent.name} has no services`);
      const start = (service: string): Promise<void> => startService(services, serviceOn(agent, service));
      await start('storage-keeper');
      await storage.create(start, ignore);
      await Promise.all(storage.servers.map(({ name }) => start(name)));
      return { storage, agent };
    }),
  );
  if (first === undefined) return;
  const configure = (): Promise<string | null> => first.storage.configure(ignore).then(() => null, errorMessageOf);
  const problem = await pollStartup(cluster, configure, (found) => found === null, 30_000, 200);
  if (problem !== null)
    throw new MachineError(`the replicated storage does not start: ${problem}${logTail(cluster, serviceOn(first.agent, 'ceph-mon'))}`, {
      next: `Run ${hint('logs ceph', cluster.name)}.`,
    });
  if (!record.hasFileSystem) writeCephRecord(cluster.stateDir, { ...record, hasFileSystem: true });
  await Promise.all(
    cluster.agents.map(async (agent) => {
      await startService(services, serviceOn(agent, 'share'));
      await awaitReady(cluster, serviceOn(agent, 'share'), () => isMountPoint(agentFolders(cluster, agent).share), 60_000, 50);
    }),
  );
  chownShare(agentFolders(cluster, first.agent).share);
}
