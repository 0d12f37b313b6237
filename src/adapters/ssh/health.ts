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
  /** Whether containers without the serving lease keep a standby Jupyter loaded. */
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

/** Removing stale probe files lists the whole notebook folder, so only one probe in this many does it. */
const probesPerSweep = 16;

export function healthCommands(
  pool: ConnectionPool,
  credentials: Credentials,
  { standby }: HealthOptions,
): Pick<NodeShell, 'checkHealth' | 'probeStorage'> {
  let probes = 0;
  return {
    async probeStorage(node, signal) {
      const flags = probes % probesPerSweep === 0 ? ['--sweep'] : [];
      probes += 1;
      await pool.run(node, 'probing the storage', script('probe-storage', ...flags), signal);
    },

    async checkHealth(node, { mayServe }, signal) {
      await credentials.repair(node, signal);
      const mode = !mayServe && standby === 'warm' ? await jupyterMode(pool, node, signal) : null;
      if (mode === 'serving') await stopJupyter(pool, node, signal);
      const jupyter = mayServe || mode === 'warm' ? 'keep' : standby === 'warm' ? 'up' : 'down';
      const output = await pool.run(node, 'the health check', script('check-services', jupyter, ...requiredFiles), signal);
      return { cpuWaitMsPerS: parseEtcdWaits(output) };
    },
  };
}
