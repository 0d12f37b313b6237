/** Assembles the SSH implementation of `NodeShell`. */
import { fence } from '../../domain/fence.ts';
import type { DaemonReport } from '../../domain/jupyter/daemon-report.ts';
import { environmentFileOf, type UserSecret } from '../../domain/secrets/user-secrets.ts';
import type { Node, NodeShell } from '../../ports/node-shell.ts';
import { createCredentials, type CredentialOptions } from './credentials.ts';
import { egressFiles, type EgressOptions } from './egress-files.ts';
import { etcdMemberCommands } from './etcd-member.ts';
import { healthCommands, type HealthOptions } from './health.ts';
import { jobCommands, type AskJobs } from './jobs.ts';
import { checkJupyter } from './jupyter-check.ts';
import { jupyterConfigFiles, type JupyterOptions } from './jupyter-config.ts';
import { tokenCommands, type TokenCommands } from './jupyter-token.ts';
import { jupyterCommands, jupyterMode } from './jupyter.ts';
import { kernelCommands } from './kernels.ts';
import { ConnectionPool } from './pool.ts';
import { watchReports } from './reports.ts';
import { escapeBytes, script } from './scripts.ts';
import { markerCommands } from './share-marker.ts';
import { createTrust, revocationFile, type TrustOptions } from './trust.ts';

export interface NodeShellOptions extends TrustOptions, CredentialOptions, JupyterOptions, HealthOptions, EgressOptions {
  readonly port?: number;
  /** Returns the users' secrets for each installation. Default: none. */
  readonly userSecrets?: () => readonly UserSecret[];
}

interface FileCommands {
  /** Installs the current configuration files. Needs no `provision` by this daemon. */
  reinstall(node: Node, hostKeyFingerprint: string, signal: AbortSignal): Promise<void>;
  /** Resolves to the free MiB of the container's own disk, followed by those of the notebooks' storage; `NaN` if unknown. */
  measureDisks(node: Node, signal: AbortSignal): Promise<readonly number[]>;
  /** Writes the daemon's report to a container, even one that this daemon has not provisioned. */
  writeReport(node: Node, report: DaemonReport, signal: AbortSignal): Promise<void>;
}

export function createNodeShell(options: NodeShellOptions): NodeShell & TokenCommands & FileCommands & { askJobs: AskJobs } {
  const pool = new ConnectionPool(options.authority, options.port);
  const trust = createTrust(options);
  const credentials = createCredentials(pool, trust, options, (node) => [
    ...jupyterConfigFiles(node, options),
    ...egressFiles(node, options),
    { path: '/etc/regent/secrets', text: environmentFileOf(options.userSecrets?.() ?? []), mode: '400', owner: 'regent' },
  ]);
  const { checkLogin, ...tokens } = tokenCommands(pool, credentials, options);
  const fencedPool = fence(pool, { holdsLease: () => options.isActive?.() !== false }, ['forget', 'close']);

  return {
    ...etcdMemberCommands(pool, options.snapshotKey),
    ...jupyterCommands(pool, credentials, checkLogin),
    ...kernelCommands(pool),
    ...jobCommands(pool),
    ...markerCommands(pool, options.clusterName),
    ...tokens,
    ...healthCommands(pool, credentials, options),
    // These wait for Jupyter before they start or stop it, and another daemon may take over meanwhile. So each step checks the lease.
    startJupyter: jupyterCommands(fencedPool, credentials, checkLogin).startJupyter,
    checkHealth: healthCommands(fencedPool, credentials, options).checkHealth,

    async provision(node, { expectedFingerprint, keepsJupyter }, signal) {
      const hostKeyFingerprint = await pool.pin(node, expectedFingerprint, signal);
      const isKept = keepsJupyter || (await jupyterMode(pool, node, signal)) === 'warm';
      await credentials.install(node, signal, script('first-contact', isKept ? 'keep' : 'stop'));
      return { hostKeyFingerprint };
    },

    async renewCertificates(node, fingerprint, signal) {
      await pool.pin(node, fingerprint, signal);
      await credentials.renewCertificates(node, signal);
      // During a pause, nothing else would complete an interrupted token rotation.
      await checkLogin(node, signal);
    },

    async reinstall(node, fingerprint, signal) {
      await pool.pin(node, fingerprint, signal);
      await credentials.reinstall(node, signal);
    },

    async writeHosts(node, table, signal) {
      const input = `${escapeBytes(trust.revocationList())}\n${table}`;
      await pool.run(node, 'writing the hosts table', script('write-hosts', revocationFile), signal, input);
      await credentials.refresh(node, signal);
    },

    async measureDisks(node, signal) {
      return (await pool.run(node, 'measuring the disks', script('free-space'), signal)).trim().split('\n', 3).map(Number);
    },

    async writeReport(node, report, signal) {
      await pool.run(node, "writing the daemon's report", script('write-report', JSON.stringify(report)), signal);
    },

    checkJupyter: (node, signal) => checkJupyter(pool, node, signal),
    watch: (node, onEvent) => watchReports(pool, node, onEvent),

    forget(node) {
      credentials.forget(node);
      pool.forget(node);
    },

    close: () => Promise.resolve(pool.close()),
  };
}
