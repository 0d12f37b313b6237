/** Calls CNI plugins as Mesos does, with the configuration from a folder and the labels under `args` (CNI specification). */
import { spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../../util/attempt.ts';
import { tryJson } from '../../../util/json.ts';
import { resultOf } from '../../../util/process.ts';
import { withTimeout } from '../../../util/wait.ts';
import type { NetworkInfo } from './container-config.ts';

/** Calico's own plugin hangs forever if its datastore does not respond. */
const deadlineMs = 15_000;

class CniError extends Error {
  override readonly name = 'CniError';
}

export interface Cni {
  /** Returns the container's IPv4 address, without a prefix length. */
  add(network: NetworkInfo, containerId: string, netns: string): Promise<string>;
  del(network: NetworkInfo, containerId: string, netns: string): Promise<void>;
}

export function createCni(configDir: string, pluginsDir: string): Cni {
  function configOf(name: string): Record<string, unknown> {
    for (const file of readdirSync(configDir).sort()) {
      if (!/\.(conf|conflist|json)$/.test(file)) continue;
      const config = JSON.parse(readFileSync(join(configDir, file), 'utf8')) as Record<string, unknown>;
      if (config['name'] !== name) continue;
      const [first] = (config['plugins'] as Record<string, unknown>[] | undefined) ?? [config];
      return { cniVersion: config['cniVersion'], name, ...first };
    }
    throw new CniError(`no CNI network is called ${name} in ${configDir}`);
  }

  async function call(command: 'ADD' | 'DEL', network: NetworkInfo, containerId: string, netns: string): Promise<string> {
    const config = configOf(network.name ?? '');
    const input = {
      ...config,
      args: {
        'org.apache.mesos': { network_info: { name: network.name, ...(network.labels === undefined ? {} : { labels: network.labels }) } },
      },
    };
    const program = join(pluginsDir, String(config['type']));
    if (!existsSync(program)) throw new CniError(`the CNI plugin ${program} is missing`);
    const variables = { CNI_COMMAND: command, CNI_CONTAINERID: containerId, CNI_NETNS: netns, CNI_IFNAME: 'eth0', CNI_PATH: pluginsDir };
    // A separate process group lets the timeout kill the plugin together with its children.
    const child = spawn(program, { env: { ...process.env, ...variables, CNI_ARGS: '' }, detached: true });
    const result = await withTimeout(resultOf(child, { input: JSON.stringify(input), timeoutMs: Infinity }), deadlineMs);
    if (result === null) {
      // The plugin may have exited already.
      attempt(() => process.kill(-(child.pid ?? 0), 'SIGKILL'));
      throw new CniError(`${command} timed out after ${deadlineMs} ms`);
    }
    const { exitCode, stdout, stderr } = result;
    if (exitCode === 0) return stdout;
    // The plugin did not start.
    if (child.pid === undefined) throw new CniError(stderr);
    const message = (tryJson(stdout) as { msg?: string } | undefined)?.msg;
    throw new CniError(`${command} failed: ${message ?? (stderr.trim() || `exit status ${child.exitCode}`)}`);
  }

  return {
    async add(network, containerId, netns) {
      const result = JSON.parse(await call('ADD', network, containerId, netns)) as { ip4?: { ip: string }; ips?: { address: string }[] };
      const address = result.ips?.[0]?.address ?? result.ip4?.ip;
      if (address === undefined) throw new CniError('ADD gave no address');
      return address.replace(/\/\d+$/, '');
    },
    async del(network, containerId, netns) {
      await call('DEL', network, containerId, netns);
    },
  };
}
