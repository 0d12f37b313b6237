/** A bare GlusterFS volume with Regent's options and mount service, in namespaces that end with this process. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { volume } from '../../../../src/storage/bricks.ts';
import { nameCachingMountOptions, volumeOptions } from '../../../../src/storage/gluster.ts';
import { agentFolders } from '../../../../src/modes/local/agents/agent-mounts.ts';
import { planCluster } from '../../../../src/modes/local/settings/settings.ts';
import { addStorageServices } from '../../../../src/modes/local/share/gluster/volume.ts';
import { command } from '../../../../src/util/process.ts';
import { shellQuote } from '../../../../src/util/shell.ts';
import { closeInput } from '../../../servers/hosts/site/namespace.ts';
import { until, within } from '../../../support/deadline.ts';
import { trial } from '../../../unit/modes/local/trial.ts';

export interface Volume {
  /** The share of the first agent. */
  readonly share: string;
  /** The options of `nsenter` for its namespaces. */
  readonly enter: readonly string[];
  /** A script that kills the client. */
  readonly killClient: string;
  /** The folder of a brick. */
  brick(brick: number): string;
  run(...argv: readonly string[]): Promise<string>;
  sh(script: string): Promise<string>;
  /** Runs the service as runit would. */
  mount(): Promise<void>;
  /** Mounts the volume through another client, by default with a cache of names. Returns the path. */
  mountAgain(options?: readonly string[], reachableBricks?: readonly number[]): Promise<string>;
  killBrick(brick: number): Promise<void>;
  restartBricks(): Promise<void>;
  /** Waits until the client of a mount has all bricks. */
  awaitConnections(mount: string): Promise<void>;
  /** Runs the self-heal daemon until all bricks agree. */
  heal(): Promise<void>;
}

/** @param otherOptions of the volume */
export async function createVolume(cleanup: AsyncDisposableStack, otherOptions = {}): Promise<Volume> {
  const root = mkdtempSync(join(tmpdir(), 'regent-share-'));
  cleanup.defer(() => rmSync(root, { recursive: true, force: true }));
  const planned = planCluster({ ...trial, isReplicated: true }, { standing: null, former: null, taken: [] });
  const agents = planned.agents.map((agent) => ({ ...agent, netns: '/proc/self/ns/net', storageDir: join(root, agent.name) }));
  const cluster = { ...planned, agents, runDir: root, logDir: join(root, 'log') };
  const folders = agents.map((agent) => agentFolders(cluster, agent));
  const { share, rawShare } = folders[0] ?? assert.fail('there is no agent');
  for (const folder of [share, rawShare]) mkdirSync(folder, { recursive: true });
  addStorageServices(cluster, join(root, 'service'));

  // The shell is the namespace's init: it reaps the daemons, and they die with it.
  const holder = spawn('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'bash', '-c', 'echo; cat; :'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  cleanup.defer(() => closeInput(holder));
  await within('the namespaces exist', once(holder.stdout, 'data'));
  const enter = [`--target=${holder.pid}`, '--net', '--mount', `--pid=/proc/${holder.pid}/ns/pid_for_children`];
  const run = (...argv: readonly string[]): Promise<string> => command('nsenter', [...enter, ...argv], { timeoutMs: 600_000 });
  const sh = (script: string): Promise<string> => run('bash', '-ec', script);
  const eventually = (what: string, script: string): Promise<string> => until(what, () => sh(script).catch(() => null), 60_000, 200);

  const server = agents[0]?.address ?? '';
  const options = {
    ...volumeOptions({
      brickDisksMib: [1_000, 1_000, 1_000],
      clients: [server],
    }),
    ...otherOptions,
    // A busy machine must not disconnect the client.
    'network.ping-timeout': '60',
    // A returning brick stays out of date.
    ...Object.fromEntries(['self-heal-daemon', 'data-self-heal', 'metadata-self-heal'].map((option) => [`cluster.${option}`, 'off'])),
  };
  await sh(`
    ip link set lo up
    ip address add ${server}/32 dev lo
    for folder in /run /var/lib/glusterd /var/log/glusterfs; do mkdir -p $folder; mount -t tmpfs private $folder; done
    glusterd
    gluster --mode=script volume create ${volume} replica 3 ${server}:${root}/brick{0,1,2} force
    gluster --mode=script volume set ${volume} ${Object.entries(options).flat().join(' ')}
    gluster --mode=script volume start ${volume}`);

  const isConnected = (brick: number, value: 0 | 1, mount = share): string =>
    `grep -qx 'connected = ${value}' ${mount}/.meta/graphs/active/${volume}-client-${brick}/private`;
  const awaitConnections = async (mount = share): Promise<void> => {
    await eventually('the client is connected', [0, 1, 2].map((brick) => isConnected(brick, 1, mount)).join(' && '));
  };
  return {
    share,
    enter,
    brick: (brick) => `${root}/brick${brick}`,
    run,
    sh,
    awaitConnections,
    async mount(): Promise<void> {
      await sh(`${root}/service/share-agent1/run >>${root}/client.log 2>&1 & echo $! >${root}/client.pid`);
      await eventually('the share is mounted', `stat --file-system ${share} && mountpoint ${share}`);
      await awaitConnections();
    },
    killClient: `kill -KILL $(cat ${root}/client.pid); while stat --file-system ${share} >/dev/null 2>&1; do sleep 0.05; done`,
    async mountAgain(mountOptions = nameCachingMountOptions, reachable = [0, 1, 2]): Promise<string> {
      const otherShare = mkdtempSync(join(root, 'other-'));
      await sh(`glusterfs ${mountOptions.map(shellQuote).join(' ')} -s ${server} --volfile-id=/${volume} ${otherShare}`);
      await eventually('the other client is connected', reachable.map((brick) => isConnected(brick, 1, otherShare)).join(' && '));
      return otherShare;
    },
    async killBrick(brick: number): Promise<void> {
      await sh(`kill -KILL $(cat /run/gluster/vols/${volume}/*-brick${brick}.pid)`);
      await eventually('the client has lost the brick', isConnected(brick, 0));
    },
    async restartBricks(): Promise<void> {
      await sh(`gluster --mode=script volume start ${volume} force`);
      await awaitConnections();
    },
    async heal(): Promise<void> {
      await sh(`gluster --mode=script volume set ${volume} self-heal-daemon on`);
      const pending = `find ${root}/brick?/.glusterfs/indices/xattrop -type f ! -name 'xattrop-*'`;
      await eventually('the bricks are healed', `[ -z "$(${pending})" ] || { gluster volume heal ${volume}; sleep 1; false; }`).catch(
        async (cause: unknown) => {
          const report = await sh(`
            set +e; exec 2>&1
            for id in $(${pending} -printf '%f\\n' | sort -u); do
              handles=${root}/brick?/.glusterfs/\${id:0:2}/\${id:2:2}/$id; ls -l $handles; getfattr -d -m . -e hex $handles
            done
            gluster volume heal ${volume} info; tail /var/log/glusterfs/glustershd.log`);
          throw new Error(`the heal is stuck:\n${report}`, { cause });
        },
      );
      await sh(`gluster --mode=script volume set ${volume} self-heal-daemon off`);
    },
  };
}
