/** The failover baseline: JupyterLab from the node image as a Docker Swarm service. */
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chooseNet } from '../src/domain/egress/own-networks.ts';
import { parseRoutes } from '../src/modes/local/network/addresses.ts';
import { nodeImage } from '../src/host/image/image.ts';
import { removeFolder } from '../src/modes/local/host/mounts.ts';
import { command, tryCommand } from '../src/util/process.ts';
import { waitUntil } from '../src/util/wait.ts';
import { deferCleanup } from './cleanup.ts';
import { untilCellRuns } from './until-cell-runs.ts';
import { formatAddress } from '../src/util/ipv4.ts';

export const docker = (host: string, ...args: readonly string[]): string =>
  execFileSync('docker', ['-H', host, ...args], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();

interface Swarm {
  readonly url: string;
  readonly token: string;
  /** The id of the service's current container. */
  container(): string;
  kill(container: string): void;
  stop(): Promise<void>;
}

/** Starts an engine of its own: Swarm is incompatible with the --live-restore of Regent's engine. */
export async function startSwarm(cgroupParent: string): Promise<Swarm> {
  const folder = mkdtempSync(join(tmpdir(), 'regent-swarm-'));
  const host = `unix://${folder}/docker.sock`;
  const link = `swarm${process.pid}`;
  const engine = spawn(join(import.meta.dirname, 'isolated-dockerd.sh'), [folder], {
    stdio: 'ignore',
    env: { ...process.env, CGROUP_PARENT: cgroupParent },
  });
  const exited = once(engine, 'exit');
  const running = deferCleanup(() => engine.kill('SIGTERM'));
  const stop = async (): Promise<void> => {
    await tryCommand('docker', ['-H', host, 'swarm', 'leave', '--force']);
    await tryCommand('ip', ['link', 'delete', link]);
    running[Symbol.dispose]();
    await exited;
    await removeFolder(folder);
  };
  try {
    if (!(await waitUntil(() => existsSync(`${folder}/docker.sock`), 60_000))) throw new Error("Swarm's Docker engine did not start");
    const address = await connectNamespace(link, String(engine.pid));
    const { path, tag } = nodeImage();
    docker(host, 'load', '--quiet', '--input', path);
    docker(host, 'swarm', 'init', '--advertise-addr', '127.0.0.1', '--listen-addr', '127.0.0.1');
    const [url, token] = [`http://${address}:8888`, randomUUID()];
    const service = ['--detach', '--name=jupyter', '--network=host', '--restart-delay=0s', '--user=regent', '--env=HOME=/tmp'];
    const lab = ['lab', '--no-browser', `--ip=${address}`, '--port=8888', `--IdentityProvider.token=${token}`, '--notebook-dir=/tmp'];
    const kernel = [`--mount=type=bind,source=${writeKernelspec(folder)},target=/plain/kernels/python3`, '--env=JUPYTER_PATH=/plain'];
    docker(host, 'service', 'create', ...service, ...kernel, '--no-resolve-image', '--entrypoint=/opt/jupyter/bin/jupyter', tag, ...lab);
    await untilCellRuns(url, token, () => undefined);
    return { url, token, container: () => docker(host, 'ps', '--quiet'), kill: (id) => void docker(host, 'kill', id), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** The image's own kernelspec names a Python that only Regent's start-up creates. Returns the kernelspec's folder. */
function writeKernelspec(parent: string): string {
  const folder = join(parent, 'kernelspec');
  const argv = ['/opt/jupyter/bin/python', '-m', 'ipykernel_launcher', '-f', '{connection_file}'];
  mkdirSync(folder);
  writeFileSync(join(folder, 'kernel.json'), JSON.stringify({ argv, language: 'python' }));
  chmodSync(folder, 0o755);
  chmodSync(join(folder, 'kernel.json'), 0o644);
  return folder;
}

/** Connects the host to a process' network namespace by a veth pair. Resolves to the address inside the namespace. */
async function connectNamespace(link: string, pid: string): Promise<string> {
  const net = chooseNet(parseRoutes(readFileSync('/proc/net/route', 'utf8')), 240, 30);
  if (net === null) throw new Error('no private IPv4 network is free for Swarm');
  const [outer, inner] = [formatAddress(net.base + 1), formatAddress(net.base + 2)];
  const configure = (name: string, address: string): string => `address add ${address}/30 dev ${name}\nlink set ${name} up\n`;
  await command('ip', ['-batch', '-'], { input: `link add ${link} type veth peer name eth0 netns ${pid}\n${configure(link, outer)}` });
  await command('nsenter', ['--target', pid, '--net', 'ip', '-batch', '-'], { input: configure('eth0', inner) });
  return inner;
}
