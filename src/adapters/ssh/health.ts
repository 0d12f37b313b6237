/** The periodic checks and repairs of a container. */
import type { NodeShell } from '../../ports/node-shell.ts';
import type { Credentials } from './credentials.ts';
import { etcdFiles } from './etcd-member.ts';
import { parseEtcdWaits } from './etcd-waits.ts';
import { jupyterFiles } from './jupyter-config.ts';
import { jupyterMode, stopJupyter } from './jupyter.ts';
import type { ConnectionPool } from './pool.ts';
import { script } from './scripts.ts';
import { trustFiles } from './trust.ts';

export interface HealthOptions {
  /** Whether containers that may not serve keep a Jupyter loaded. */
  readonly standby: 'warm' | 'cold';
}

/** Without these, open connections keep working but new logins fail. */
const requiredFiles = [
  ...trustFiles,
  ...Object.values(jupyterFiles),
  ...Object.values(etcdFiles),
  '/etc/ssh/sshd_config',
  '/etc/ssh/ssh_host_ed25519_key',
];

export function healthCommands(
  pool: ConnectionPool,
  credentials: Credentials,
  { standby }: HealthOptions,
): Pick<NodeShell, 'tend' | 'probeStorage'> {
  return {
    async probeStorage(node, signal) {
      await pool.run(node, 'probing the storage', script('probe-storage'), signal);
    },

    async tend(node, { mayServe }, signal) {
      await credentials.repair(node, signal);
      const jupyter = mayServe ? 'keep' : standby === 'warm' ? 'up' : 'down';
      if (jupyter === 'up' && (await jupyterMode(pool, node, signal)) === 'serving') await stopJupyter(pool, node, signal);
      const output = await pool.run(node, 'the health check', script('check-services', jupyter, ...requiredFiles), signal);
      return { cpuWaitMsPerS: parseEtcdWaits(output) };
    },
  };
}
