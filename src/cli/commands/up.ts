import { RegentError, UsageError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { readSettings } from '../../domain/settings.ts';
import { describeRestore, type EtcdRestore } from '../../domain/snapshots.ts';
import { isFile } from '../../targets/local/saved-settings.ts';
import { readUpgradeRecord } from '../../targets/local/upgrade/record.ts';
import { launcherOf } from '../../provision/versions/contents.ts';
import { requireSameVersion, runningVersion } from '../../targets/local/versions/running.ts';
import { commandVersion } from '../../provision/versions/manifest.ts';
import { versions } from '../../targets/local/versions/store.ts';
import { labUrl } from '../../targets/local/access/urls.ts';
import { sayWhenInterrupted } from '../../util/interrupted.ts';
import type { Output } from '../../util/output.ts';
import { sourcesOf } from '../../config/sources.ts';
import { authorityFileOf, startCluster, type StartedCluster } from '../../targets/local/lifecycle/start.ts';
import { inspectorUrl } from './inspect.ts';

export async function up(options: Readonly<Record<string, unknown>>, output: Output): Promise<number> {
  const startedMs = performance.now();
  const startedAtMs = Date.now();
  const { name, hosts } = readSettings(sourcesOf(options, process.env));
  if (hosts !== undefined)
    throw new UsageError('the configuration lists hosts, but `up` starts a cluster on this machine', {
      next: 'Run `./regent deploy FILE`.',
    });
  deferToRunningVersion(name, options['config'], output);
  sayWhenInterrupted(output.err, `Repeat the command to continue, or run ${hint('down', name)} to stop what has started.`);
  const cluster = await startCluster(options, output);
  const { status } = cluster;
  const inspector = status.inspector === null ? null : await inspectorUrl(name);
  // An earlier restore was reported by the `up` that waited for it.
  const etcdRestore = status.etcdRestore != null && status.etcdRestore.atMs >= startedAtMs ? status.etcdRestore : null;
  report(output, cluster, etcdRestore, inspector, Math.round(performance.now() - startedMs));
  return 0;
}

/** Only the running version knows the flags and files that its services need, so its `up` replaces this process. */
function deferToRunningVersion(name: string, config: unknown, output: Output): void {
  const running = runningVersion(name);
  if (running === null) return;
  if (readUpgradeRecord(name) !== null)
    throw new RegentError('REGENT_BUSY', `an upgrade of the cluster ${name} has not finished`, {
      next: `Run ${hint('upgrade', name)} to resume it, or ${hint('down', name)} to stop the cluster.`,
    });
  if (running === commandVersion()) return;
  // This process has consumed a configuration that came from a pipe.
  if (typeof config === 'string' && !isFile(config)) requireSameVersion(name);
  output.err(`regent: the running cluster keeps Regent ${running}; to switch to ${commandVersion()}, run ${hint('upgrade', name)}\n`);
  const launcher = launcherOf(versions.path(running));
  process.execve?.(launcher, [launcher, ...process.argv.slice(2)], process.env);
}

function report(
  output: Output,
  { rig, settings, status, token }: StartedCluster,
  etcdRestore: EtcdRestore | null,
  inspector: string | null,
  tookMs: number,
): void {
  const jupyterUrl = `${labUrl(settings)}?token=${token}`;
  const authorityFile = authorityFileOf(settings);
  if (output.json) {
    const nodes = status.containers
      .map(({ name, address, agent, containerId, taskId }) => ({ name, address, agent, containerId, leader: taskId === status.leader }))
      .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1));
    output.out(
      JSON.stringify({
        name: rig.name,
        jupyterUrl,
        token,
        authorityFile,
        inspectorUrl: inspector,
        dockerHost: rig.dockerHost,
        nodes,
        etcdRestore,
        tookMs,
      }) + '\n',
    );
    return;
  }
  const name = settings.name === 'regent' ? '' : ` --name ${settings.name}`;
  output.out(
    [
      '',
      ...(etcdRestore === null ? [] : [...describeRestore(etcdRestore), '']),
      `Jupyter    ${jupyterUrl}`,
      ...(inspector === null ? [] : [`Inspector  ${inspector}`]),
      ...(authorityFile === null ? [] : [`CA file    ${authorityFile} (import it into your browser, or pass it to curl --cacert)`]),
      '',
      'Try next:',
      `  ./regent status${name}`,
      `  ./regent verify${name}`,
      `  ./regent ssh${name} ${settings.name}-1`,
      // Docker does not list the containers of the Mesos containerizer.
      ...(settings.containerizer === 'mesos' ? [] : [`  ./regent docker${name} ps`]),
      `  ./regent chaos kill-leader${name}`,
      '',
    ].join('\n'),
  );
}
