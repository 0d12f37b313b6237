/** Tries the connections that a local cluster needs over its bridge. Only a completed connection counts, since firewalls also refuse. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { programEnvironment } from '../../../util/program-environment.ts';
import { isWorking, pollWhileProgressing } from '../../../util/progress-wait.ts';
import type { LocalAgent, LocalCluster } from '../description.ts';
import { accepts } from '../../../util/accepts.ts';

export const etcdPort = 2379;
const probeMs = 1_500;

/** Prints its port, and exits with its parent. */
const listenerSource = `
  const server = require('node:net').createServer((socket) => socket.on('error', () => {}).end());
  server.listen(0, process.argv[1], () => process.stdout.write(String(server.address().port)));
  process.stdin.on('end', () => process.exit()).resume();`;

/**
 * Whether an agent can reach the host's control plane, and both can reach another agent.
 *
 * @param mayListen whether the probe may bind the Mesos master's port if it is free. Pass false in a running cluster, where a restarting
 * master may need the port at any moment
 */
export async function isBridgeOpen(cluster: LocalCluster, mayListen: boolean): Promise<boolean> {
  const [first, second] = cluster.agents;
  if (first === undefined) return true;
  const outcomes = await Promise.all([reachesHost(cluster, first, mayListen), isReachable(second ?? first, first)]);
  return outcomes.every(Boolean);
}

async function reachesHost({ hostAddress, masters }: LocalCluster, agent: LocalAgent, mayListen: boolean): Promise<boolean> {
  // etcd logs each connection without a certificate, so it is the second choice. An external master's port must stay free.
  const preferred = masters[0] === undefined ? etcdPort : Number(new URL(masters[0]).port);
  // If the port is taken, its owner answers instead.
  const listener = createServer((socket) => void socket.on('error', () => undefined).end());
  try {
    if (mayListen) await once(listener.listen(preferred, hostAddress), 'listening').catch(() => undefined);
    for (const port of new Set([preferred, etcdPort]))
      if (await accepts(hostAddress, port, probeMs)) return await connectsFrom(agent, hostAddress, port);
    return true;
  } finally {
    listener.close();
  }
}

async function isReachable({ netns, address }: LocalAgent, peer: LocalAgent): Promise<boolean> {
  const listener = spawn('nsenter', [`--net=${netns}`, process.execPath, '--eval', listenerSource, address], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  try {
    await Promise.race([once(listener.stdout, 'readable'), once(listener, 'exit')]);
    const port = Number(String(listener.stdout.read()));
    if (!Number.isInteger(port)) return false;
    return (await Promise.all([accepts(address, port, probeMs), connectsFrom(peer, address, port)])).every(Boolean);
  } finally {
    listener.kill('SIGKILL');
  }
}

async function connectsFrom({ netns }: LocalAgent, address: string, port: number): Promise<boolean> {
  const args = [`--net=${netns}`, 'bash', '--norc', '-c', `exec 3<>/dev/tcp/${address}/${port}`];
  const client = spawn('nsenter', args, { env: programEnvironment(), stdio: 'ignore' }).on('error', () => undefined);
  // A client that waits for a CPU says nothing about the firewall.
  const limits = { timeoutMs: probeMs, isProgressing: () => isWorking(Number(client.pid)) };
  await pollWhileProgressing(() => client.exitCode !== null, Boolean, limits);
  client.kill('SIGKILL');
  return client.exitCode === 0;
}
