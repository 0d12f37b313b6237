/** The share: a GlusterFS volume with a brick on each of up to three agents, mounted on every agent for its containers. */
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError, UsageError } from '../../../../domain/errors.ts';
import { hint } from '../../../../domain/hint.ts';
import { countOnlineBricks, glusterdPort, volume } from '../../../../storage/bricks.ts';
import { accepts } from '../../../../util/accepts.ts';
import { chownShare } from '../../../../host/owned-folder.ts';
import { volumeOptions } from '../../../../storage/gluster.ts';
import { replaceFile, writeDurably, tryRead, tryReadJson } from '../../../../util/files.ts';
import { tryCommand, type CommandResult } from '../../../../util/process.ts';
import { agentFolders } from '../../agents/agent-mounts.ts';
import { volumeMarker } from '../choice.ts';
import { brickOf, bricksOf, maxReplica } from './bricks.ts';
import type { LocalCluster } from '../../description.ts';
import { isMountPoint } from '../../host/mounts.ts';
import { terminateProcesses, processesIn, programOf } from '../../host/processes.ts';
import { awaitReady, pollStartup } from '../../host/service-logs.ts';
import { addService, isRunning, servicePid, signalService, startService, stopService } from '../../host/services.ts';
import { shareClients } from './clients.ts';
import { succeeds } from '../../../../util/attempt.ts';

/** The volume's configuration, saved once the volume is complete. */
interface VolumeConfig {
  readonly bricks: readonly string[];
  readonly options: Readonly<Record<string, string>>;
}

function wanted(cluster: LocalCluster): VolumeConfig {
  const bricks = bricksOf(cluster);
  return {
    bricks: bricks.map((agent) => `${agent.address}:${brickOf(cluster, agent)}`),
    options: volumeOptions({
      brickDisksMib: bricksOf(cluster).map((agent) => diskMib(agentFolders(cluster, agent).brick)),
      clients: cluster.agents.map(({ address }) => address),
    }),
  };
}

function diskMib(folder: string): number {
  const { blocks, bsize } = statfsSync(folder);
  return (blocks * bsize) / 1024 ** 2;
}

/** Copies the guards to the run folder. Storage services run from a copy, because they outlive the version that started them. */
function copyGuards({ runDir }: LocalCluster): { readonly folder: string; readonly hasChanged: boolean } {
  const source = join(import.meta.dirname, '../../../../storage/gluster_guards');
  const folder = join(runDir, 'gluster_guards');
  const changed = readdirSync(source)
    .filter((name) => /\.(py|sh)$/.test(name))
    .map((name) => ({ path: join(folder, name), text: readFileSync(join(source, name), 'utf8') }))
    .filter(({ path, text }) => tryRead(path) !== text);
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  for (const { path, text } of changed) writeDurably(path, text, 0o644);
  return { folder, hasChanged: changed.length > 0 };
}

export function addStorageServices(cluster: LocalCluster, services: string): void {
  const bricks = bricksOf(cluster);
  for (const agent of bricks) {
    addService(services, cluster.logDir, {
      name: `glusterd-${agent.name}`,
      command: [agentFolders(cluster, agent).enterGluster, 'glusterd', '--no-daemon', '--log-level', 'WARNING', '--log-file', '-'],
    });
  }
  const guards = copyGuards(cluster);
  for (const agent of bricks) {
    const { glusterRun, enterGluster } = agentFolders(cluster, agent);
    addService(services, cluster.logDir, {
      name: `bricks-${agent.name}`,
      command: ['bash', join(guards.folder, 'keep-bricks.sh'), glusterRun, volume, enterGluster],
    });
    // The brick keeps running.
    if (guards.hasChanged) signalService(services, `bricks-${agent.name}`, 'TERM');
  }
  for (const { service, agent, share, mountPoint, servers, options } of shareClients(cluster)) {
    addService(services, cluster.logDir, {
      name: service,
      before: [
        // A dead client's mount answers "Transport endpoint is not connected" to every program until it is unmounted.
        [share, mountPoint].map((path) => `umount -l ${path} 2>/dev/null`).join('; '),
        // The client accepts no `nosuid,nodev`. This background job waits for its mount (the client replaces the shell, `$$`), sets the
        // flags, and only then binds it to `share`, which therefore never lacks them.
        `{ until mountpoint -q ${mountPoint}; do kill -0 $$ 2>/dev/null || exit; sleep 0.02; done`,
        `  mount -o remount,bind,nosuid,nodev ${mountPoint} && mount --bind ${mountPoint} ${share}; } &`,
      ],
      // An agent's client runs in its network namespace but in the host's mount namespace, so that Docker sees the mount.
      command: [
        'nsenter',
        `--net=${agent.netns}`,
        'bash',
        join(guards.folder, 'start-client.sh'),
        String(glusterdPort),
        servers.map(({ address }) => address).join(' '),
        mountPoint,
        'glusterfs',
        '--no-daemon',
        '--log-level=WARNING',
        '--log-file=-',
        ...options,
        `--volfile-id=/${volume}`,
      ],
    });
  }
}

/**
 * Checks that the number of agents suits the existing volume.
 * @throws {UsageError} if the number of agents implies a different number of bricks than the existing volume has
 */
export function refuseOtherBricks(cluster: LocalCluster): void {
  const bricks = readMarker(cluster)?.bricks.length ?? bricksOf(cluster).length;
  if (bricks === bricksOf(cluster).length) return;
  throw new UsageError(`--agents: the shared storage of ${cluster.name} spans ${bricks} agents, not ${bricksOf(cluster).length}`, {
    next:
      `Use --agents ${bricks}${bricks === maxReplica ? ' or more' : ''}, ` +
      `or delete its files with ${hint('down --purge', cluster.name)}.`,
  });
}

/** Creates the volume, or reuses the one from an earlier start, and mounts it on every agent. */
export async function createStorage(cluster: LocalCluster, services: string): Promise<void> {
  const plan = wanted(cluster);
  const existing = readMarker(cluster);
  const isSame = existing !== null && JSON.stringify(existing.bricks) === JSON.stringify(plan.bricks);
  const recreate = async (): Promise<void> => {
    await detachVolume(cluster, services);
    await startGlusterd(cluster, services);
    await createVolume(cluster, plan);
    await awaitBricks(cluster);
  };
  const isInUse = cluster.agents.some((agent) => isMountPoint(agentFolders(cluster, agent).share));
  // A recreated volume would treat an emptied brick as a valid replica, so the existing volume runs degraded instead.
  // To refill it by hand: run `down`, replace the empty agents/agentK/brick/data with a `cp -a` of an up-to-date brick's, delete
  // storage.json in the state folder, and run `up`, which recreates the volume over the existing files.
  const emptied = emptiedBricks(cluster);
  if (!isSame && emptied.length > 0)
    throw new MachineError(`cannot recreate the shared storage while a brick is empty: ${emptied.join(', ')}`, {
      next: 'Mount its disk again, or restore the folder from another brick with `cp -a`, then run the same command again.',
    });
  const mustKeepVolume = isInUse || emptied.length > 0;
  const reuse = async (): Promise<void> => {
    await startGlusterd(cluster, services);
    await awaitBricks(cluster, mustKeepVolume ? Math.ceil(plan.bricks.length / 2) : plan.bricks.length);
    // After the bricks are up, the peers are connected and all receive the change.
    if (isSame && JSON.stringify(existing.options) !== JSON.stringify(plan.options)) await setOptions(cluster, plan.options);
  };
  if (isSame && mustKeepVolume) await reuse();
  // A killed glusterd may have left an incomplete volume. On failure, recreate it once over the same files.
  else await (isSame ? reuse() : recreate()).catch(recreate);

  // Mount only after the bricks are online: a client retries a missing brick only after 3 s.
  await mountShares(cluster, services);
  await prepareShare(cluster);
  await Promise.all(bricksOf(cluster).map((agent) => startService(services, `bricks-${agent.name}`)));
  if (JSON.stringify(existing) !== JSON.stringify(plan)) writeMarker(cluster, plan);
}

/** Bricks that have lost their content while another still holds files. An interrupted `disown` leaves content in `.former`. */
function emptiedBricks(cluster: LocalCluster): readonly string[] {
  const bricks = bricksOf(cluster).map((agent) => brickOf(cluster, agent));
  // With `notebook-dir`, `notebooks` is a link that leads nowhere on the host.
  const has = (brick: string, entry: string): boolean =>
    [brick, `${brick}.former`].some((folder) => lstatSync(join(folder, entry), { throwIfNoEntry: false }) !== undefined);
  return bricks.some((brick) => has(brick, 'notebooks')) ? bricks.filter((brick) => !has(brick, '.glusterfs')) : [];
}

async function startGlusterd(cluster: LocalCluster, services: string): Promise<void> {
  await Promise.all(bricksOf(cluster).map((agent) => startService(services, `glusterd-${agent.name}`)));
  await Promise.all(
    bricksOf(cluster).map((agent) => awaitReady(cluster, `glusterd-${agent.name}`, () => accepts(agent.address, glusterdPort), 40_000, 25)),
  );
}

/**
 * Detaches the bricks from their volume and deletes glusterd's state, but keeps the files. This is needed after an interrupted creation, or
 * when the agents' addresses have changed.
 */
async function detachVolume(cluster: LocalCluster, services: string): Promise<void> {
  const names = [
    ...cluster.agents.flatMap((agent) => [`bricks-${agent.name}`, `glusterd-${agent.name}`]),
    ...shareClients(cluster).map(({ service }) => service),
  ];
  await Promise.all(names.map((name) => stopService(services, name, 3_000)));
  for (const agent of bricksOf(cluster)) {
    const { glusterState } = agentFolders(cluster, agent);
    // Bricks outlive the glusterd that started them.
    await terminateProcesses(() => processesIn(agent.netns).filter((pid) => programOf(pid) === 'glusterfsd'), 1_000);
    for (const entry of readdirSync(glusterState)) rmSync(join(glusterState, entry), { recursive: true, force: true });
    disown(brickOf(cluster, agent));
  }
}

/** Moves a brick's files into a new top folder, which lacks the extended attribute that names the volume. Safe to interrupt. */
function disown(brick: string): void {
  const former = `${brick}.former`;
  if (existsSync(brick) && !existsSync(former)) renameSync(brick, former);
  if (!existsSync(former)) return;
  mkdirSync(brick, { recursive: true });
  for (const entry of readdirSync(former)) renameSync(join(former, entry), join(brick, entry));
  rmdirSync(former);
}

async function createVolume(cluster: LocalCluster, plan: VolumeConfig): Promise<void> {
  const [first, ...others] = bricksOf(cluster);
  if (first === undefined) return;
  for (const { address } of others) await glusterOrThrow(cluster, ['peer', 'probe', address]);
  const joined = await pollStartup(
    cluster,
    async () => ((await gluster(cluster, ['pool', 'list'])).stdout.match(/\bConnected\b/g) ?? []).length === plan.bricks.length,
    Boolean,
    20_000,
    100,
  );
  if (!joined)
    throw new MachineError('the GlusterFS peers cannot connect to each other', {
      next: `Run ${hint('logs glusterd-agent1', cluster.name)}.`,
    });
  const replica = plan.bricks.length > 1 ? ['replica', String(plan.bricks.length)] : [];
  await glusterOrThrow(cluster, ['volume', 'create', volume, ...replica, ...plan.bricks, 'force']);
  await setOptions(cluster, plan.options);
  await glusterOrThrow(cluster, ['volume', 'start', volume]);
}

async function setOptions(cluster: LocalCluster, options: Readonly<Record<string, string>>): Promise<void> {
  await glusterOrThrow(cluster, ['volume', 'set', volume, ...Object.entries(options).flat()]);
}

async function mountShares(cluster: LocalCluster, services: string): Promise<void> {
  await Promise.all(
    shareClients(cluster).map(async (client) => {
      if (!((await isRunning(services, client.service)) && isMountPoint(client.share))) await startService(services, client.service);
      await awaitReady(cluster, client.service, () => isMountPoint(client.share), 30_000);
    }),
  );
}

/**
 * Restarts the GlusterFS clients that are running although their mount was removed.
 *
 * @param suspects the clients' pids that had no mount at the previous check; updated in place. A client is restarted only at its second
 * miss, because a new one needs a moment to mount
 *
 * @returns the agents whose share was remounted
 */
export async function restartUnmountedClients(cluster: LocalCluster, services: string, suspects: Set<number>): Promise<readonly string[]> {
  const remounted: string[] = [];
  const found = new Set<number>();
  for (const client of shareClients(cluster)) {
    const pid = servicePid(services, client.service);
    if (pid === null || isMountPoint(client.share)) continue;
    found.add(pid);
    if (!suspects.has(pid)) continue;
    await stopService(services, client.service, 2_000);
    await startService(services, client.service);
    remounted.push(client.agent.name);
  }
  suspects.clear();
  for (const pid of found) suspects.add(pid);
  return remounted;
}

/** Makes the containers' `regent` account the owner of the share and its notebook folder. */
async function prepareShare(cluster: LocalCluster): Promise<void> {
  const [first] = cluster.agents;
  if (first === undefined) return;
  const { share } = agentFolders(cluster, first);
  // Until enough bricks are connected the volume is read-only.
  const usable = await pollStartup(cluster, () => succeeds(Promise.try(chownShare, share)), Boolean, 30_000, 50);
  if (!usable) throw new MachineError('the shared storage cannot be written', { next: `Run ${hint('logs share', cluster.name)}.` });
}

/** Waits for every brick. After the deadline, `required` bricks are enough. */
async function awaitBricks(cluster: LocalCluster, required = bricksOf(cluster).length): Promise<void> {
  const count = bricksOf(cluster).length;
  const countOnline = async (): Promise<number> =>
    countOnlineBricks((await gluster(cluster, ['volume', 'status', volume, '--xml'])).stdout);
  const online = await pollStartup(cluster, countOnline, (found) => found >= count, 20_000, 50);
  if (online < required)
    throw new MachineError(`only ${online} of ${count} GlusterFS bricks are online`, {
      next: `Run ${hint('logs glusterd-agent1', cluster.name)}.`,
    });
}

function gluster(cluster: LocalCluster, args: readonly string[]): Promise<CommandResult> {
  const [first] = bricksOf(cluster);
  if (first === undefined) throw new MachineError('a local cluster needs at least one agent');
  return tryCommand(agentFolders(cluster, first).enterGluster, ['gluster', '--mode=script', ...args], { timeoutMs: 60_000 });
}

async function glusterOrThrow(cluster: LocalCluster, args: readonly string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await gluster(cluster, args);
  if (exitCode !== 0)
    throw new MachineError(`gluster ${args.slice(0, 2).join(' ')} failed: ${(stderr.trim() || stdout.trim()).slice(-400)}`, {
      next: `Run ${hint('logs glusterd-agent1', cluster.name)}.`,
    });
}

const readMarker = (cluster: LocalCluster): VolumeConfig | null => tryReadJson(volumeMarker(cluster.stateDir));

function writeMarker(cluster: LocalCluster, config: VolumeConfig): void {
  replaceFile(volumeMarker(cluster.stateDir), `${JSON.stringify(config)}\n`);
}
