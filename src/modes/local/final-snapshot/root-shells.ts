/** Root access to a local cluster's containers that does not depend on the daemon. */
import { createDockerEngine } from '../../../adapters/docker/engine.ts';
import { connect } from '../../../adapters/ssh/connection.ts';
import { acrossReload } from '../../../adapters/ssh/reload.ts';
import { tryCommand, type CommandResult } from '../../../util/process.ts';
import { shellQuote } from '../../../util/shell.ts';
import type { LocalCluster } from '../description.ts';
import { containerPids } from './replication-block.ts';
import { openReadOnlyStore, readAuthority } from '../access/store.ts';

export interface RootShell {
  /** Identifies the container in messages. */
  readonly id: string;
  run(command: readonly string[], options: { input: string; timeoutMs: number }): Promise<CommandResult>;
  /** Resumes a container that its engine has paused. */
  unpause?(): Promise<unknown>;
}

const engineTimeoutMs = 5_000;

/**
 * Opens a root shell in each container. Prefers Docker, which needs neither the network nor the infra etcd. SSH covers the Mesos
 * containerizer and an unresponsive engine.
 */
export async function openRootShells(cluster: LocalCluster): Promise<readonly RootShell[]> {
  const shells = await throughDocker(cluster).catch(() => []);
  return shells.length > 0 ? shells : throughSsh(cluster);
}

async function throughDocker({ name, dockerHost }: LocalCluster): Promise<readonly RootShell[]> {
  const engine = createDockerEngine(dockerHost, engineTimeoutMs);
  const own = containerPids(name);
  const containers = await Promise.all((await engine.list()).map(async ({ id }) => ({ id, pid: await engine.pid(id) })));
  return containers
    .filter(({ pid }) => own.includes(pid))
    .map(({ id }) => ({
      id: id.slice(0, 12),
      run: (command, options) => tryCommand('docker', ['-H', dockerHost, 'exec', '--interactive', '--user=root', id, ...command], options),
      unpause: () => tryCommand('docker', ['-H', dockerHost, 'unpause', id], { timeoutMs: engineTimeoutMs }),
    }));
}

async function throughSsh(cluster: LocalCluster): Promise<readonly RootShell[]> {
  const store = openReadOnlyStore(cluster);
  const [{ intents }, { daemonKeys }] = await Promise.all([store.load(), readAuthority(cluster.name, store)]);
  const privateKeys = daemonKeys.map(({ privateKey }) => privateKey);
  // The store still lists containers that died while no daemon was active.
  const live = await liveAddresses(cluster.name);
  return intents.flatMap(({ taskId, address, hostKeyFingerprint: fingerprint }): RootShell[] => {
    if (address === null || !live.includes(address)) return [];
    const run: RootShell['run'] = async (command, { input, timeoutMs }) => {
      const connection = await acrossReload(() => connect({ host: address, port: 22, username: 'root', privateKeys, fingerprint }));
      try {
        return await connection.run(command.map(shellQuote).join(' '), { stdin: input, signal: AbortSignal.timeout(timeoutMs) });
      } finally {
        connection.close();
      }
    };
    return [{ id: taskId, run }];
  });
}

async function liveAddresses(name: string): Promise<readonly string[]> {
  const results = await Promise.all(
    containerPids(name).map((pid) => tryCommand('nsenter', [`--target=${pid}`, '--net', 'ip', '-4', '-oneline', 'address'])),
  );
  return results.flatMap(({ stdout }) => stdout.match(/(?<= inet )[\d.]+/g) ?? []);
}
