import { UsageError } from '../../domain/errors.ts';
import { hint } from '../../domain/hint.ts';
import { readSettings } from '../../domain/settings.ts';
import { describeRestore, type EtcdRestore } from '../../domain/etcd/snapshots.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { printResult, type Output } from '../../util/output.ts';
import { sourcesOf } from '../../config/sources.ts';
import { authorityFileOf } from '../../modes/local/lifecycle/certificate.ts';
import { startCluster, type StartedCluster } from '../../modes/local/lifecycle/start.ts';
import type { Options } from '../../config/options.ts';
import { deferToRunningVersion } from '../../modes/local/versions/defer.ts';
import { readInspectorUrl } from '../../operations/inspector-url.ts';
import { localCluster } from '../../modes/local/cluster.ts';
import { labUrl, withToken } from '../../daemon/lab-url.ts';
import { isListed } from '../../domain/egress/rules.ts';
import { shellQuote } from '../../util/shell.ts';
import { describeFolder, recordedFolders } from '../../storage/data-folders/folder.ts';
import { clusterPaths, readFormerDescription } from '../../modes/local/description.ts';
import { shareOf } from '../../modes/local/share/share.ts';
import { describeShare } from '../../operations/status/report.ts';
import { checkHostFor } from '../../host/needs/cluster-host.ts';

export async function up(options: Options, output: Output): Promise<number> {
  const startedMs = performance.now();
  const startedAtMs = Date.now();
  const { name, hosts } = readSettings(sourcesOf(options, process.env));
  if (hosts !== undefined)
    throw new UsageError('the configuration lists hosts, but `up` starts a cluster on this machine', {
      next: 'Run `./regent deploy FILE`.',
    });
  checkHostFor('up', 'cluster', readFormerDescription(name) !== null);
  deferToRunningVersion(name, options['config'], output);
  exitOnInterrupt(output.err, `Repeat the command to continue, or run ${hint('down', name)} to stop what has started.`);
  const cluster = await startCluster(options, output);
  const { status } = cluster;
  const inspector = status.inspector === null ? null : await readInspectorUrl(localCluster(name), 'inspector');
  // An earlier restore was reported by the `up` that waited for it.
  const etcdRestore = status.etcdRestore != null && status.etcdRestore.atMs >= startedAtMs ? status.etcdRestore : null;
  report(output, cluster, etcdRestore, inspector, Math.round(performance.now() - startedMs));
  return 0;
}

function report(
  output: Output,
  { cluster: local, settings, status, token }: StartedCluster,
  etcdRestore: EtcdRestore | null,
  inspector: string | null,
  tookMs: number,
): void {
  const jupyterUrl = withToken(labUrl(settings), token);
  const authorityFile = authorityFileOf(settings);
  const nodes = status.containers
    .map(({ name, address, agent, containerId, taskId }) => ({ name, address, agent, containerId, leader: taskId === status.leader }))
    .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1));
  const dataFolders = recordedFolders(clusterPaths(local.name));
  const share = shareOf(local);
  const document = {
    name: local.name,
    jupyterUrl,
    token,
    authorityFile,
    notebookDir: local.notebookDir?.path ?? null,
    dataFolders: dataFolders.map(({ given, isWritable, uid, gid }) => ({ path: given, isWritable, uid, gid })),
    inspectorUrl: inspector,
    dockerHost: local.dockerHost,
    nodes,
    etcdRestore,
    tookMs,
  };
  const name = settings.name === 'regent' ? '' : ` --name ${settings.name}`;
  const lines = [
    '',
    ...(etcdRestore === null ? [] : [...describeRestore(etcdRestore), '']),
    `Jupyter    ${jupyterUrl}`,
    ...(local.notebookDir === undefined ? [] : [`Notebooks  ${local.notebookDir.path}`]),
    `Storage    ${share.folder ?? describeShare(share)}`,
    ...dataFolders.map((each) => `Data       ${describeFolder(each)}`),
    ...(inspector === null ? [] : [`Inspector  ${inspector}`]),
    ...(authorityFile === null ? [] : [`CA file    ${authorityFile} (import it into your browser, or pass it to curl --cacert)`]),
    '',
    'Try next:',
    ...(token === null ? [`  ./regent users${name} add NAME --role editor`] : []),
    `  ./regent status${name}`,
    `  ./regent verify${name}`,
    `  ./regent ssh${name} ${settings.name}-1`,
    // Docker does not list the containers of the Mesos containerizer.
    ...(settings.containerizer === 'mesos' ? [] : [`  ./regent docker${name} ps`]),
    `  ./regent chaos kill-leader${name}`,
    ...packageIndexAdvice(status.applied?.egress?.split(',') ?? settings.egress, name),
  ];
  printResult(output, document, lines.join('\n'));
}

/**
 * Returns the lines that say how to allow PyPI, unless it is allowed. `apply` replaces the list, so they repeat the current entries.
 * @param name the cluster's `--name` option with a leading space; empty for the default cluster
 */
function packageIndexAdvice(egress: readonly string[], name: string): readonly string[] {
  const missing = ['pypi.org', 'files.pythonhosted.org'].filter((host) => !isListed({ host, port: 443 }, egress));
  if (missing.length === 0 || egress.includes('internet') || egress.includes('direct')) return [];
  const entries = [...egress.filter((entry) => entry !== 'none'), ...missing];
  return ['', 'To let notebooks install packages from PyPI:', `  ./regent apply${name} --egress ${shellQuote(entries.join(','))}`];
}
