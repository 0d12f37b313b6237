import { parts } from '../../targets/servers/parts.ts';
import { hostPaths } from '../../targets/servers/paths.ts';
import type { Fleet } from '../../targets/servers/plan/fleet.ts';
import { requireNone } from '../../targets/servers/plan/problems.ts';
import { inParallel, type Server } from '../../targets/servers/server.ts';
import { undeployFleet } from '../../targets/servers/undeploy.ts';
import { RegentError, UsageError, wordsOf } from '../../domain/errors.ts';
import type { Snapshot } from '../../domain/snapshots.ts';
import type { Options } from '../../targets/selection.ts';
import { confirm } from '../confirm.ts';
import { AgentApi } from '../../targets/servers/workstation/agent-api.ts';
import { programArtifacts } from '../../targets/servers/workstation/artifacts.ts';
import { readClusterFile } from '../../targets/servers/workstation/cluster-file.ts';
import { withServers } from '../../targets/servers/workstation/connect.ts';
import { fileArgument } from '../file-argument.ts';
import { forgetDeployment } from '../../targets/servers/access/cache.ts';
import { saveKeys } from '../../targets/operations/etcd-operations.ts';
import { sayWhenInterrupted } from '../../util/interrupted.ts';
import { phasesOf, type Output } from '../../util/output.ts';

const tearDownMs = 60_000;

export function undeploy(args: readonly string[], options: Options, output: Output): Promise<number> {
  const file = readClusterFile(fileArgument(args, options));
  const { name } = file.settings;
  const [purge, force, yes] = [options['purge'] === true, options['force'] === true, options['yes'] === true];
  const canAsk = process.stdin.isTTY && !output.json;
  if (purge && !yes && !canAsk) throw new UsageError(`--purge deletes all data of ${name}`, { next: 'Confirm that with --yes.' });
  const warn = (message: string): void => output.err(`regent: warning: ${message}\n`);

  return withServers(file, async (survey) => {
    const fleet = await survey();
    const reached = [...fleet.listed, ...fleet.unlisted];
    if (reached.length === 0) requireNone(fleet.failures);
    if (!force) requireNone(fleet.failures.map(({ problem, fix }) => ({ problem, fix: `${fix} To skip it, add --force.` })));
    for (const { problem } of fleet.failures) warn(`skipping ${problem}`);
    const hosts = reached.map(({ server }) => server.label);
    if (!yes && canAsk && !(await confirm(`Remove ${name} from ${hosts.join(', ')}, and ${purge ? 'DELETE' : 'keep'} its data?`))) return 1;

    sayWhenInterrupted(output.err, 'Repeat the command to resume.');
    let snapshot = null as Snapshot | null;
    await undeployFleet(fleet, {
      parts,
      program: programArtifacts(),
      withData: purge,
      phase: phasesOf(output),
      saveKeys: async (servers) => {
        snapshot = await finalSnapshot(fleet, servers).catch((cause: unknown) => {
          const problem = `cannot save all etcd keys of ${name}: ${wordsOf(cause)}`;
          const next = 'Nothing was stopped. Fix the cause, or add --force and lose the changes since the newest snapshot.';
          if (!force) throw new RegentError('REGENT_KEYS_NOT_SAVED', problem, { next });
          warn(`${problem}. Changes since the newest snapshot are lost.`);
          return null;
        });
      },
      tearDown: (servers) =>
        tearDown(fleet, servers).catch((cause: unknown) => {
          const problem = `cannot confirm that Mesos has removed the framework: ${wordsOf(cause)}`;
          const next = 'Its containers may still run. Repeat the command, or remove the framework in Mesos and add --force.';
          // Only an external Mesos can leave containers behind. Regent's own agents stop theirs when they are removed.
          const isExternal = fleet.record?.deployment.mesos.kind === 'external';
          if (isExternal && !force) throw new RegentError('REGENT_FRAMEWORK_LEFT', problem, { next });
          if (isExternal || fleet.record?.state === 'running') warn(problem);
        }),
    });

    if (fleet.record !== null) forgetDeployment(name, fleet.record.deployment.id);
    const kept = purge || fleet.record === null ? [] : [hostPaths(name).data];
    const packages = [...new Set(reached.flatMap(({ facts }) => facts.addedPackages))].sort();
    const lines = [
      fleet.record === null ? `These hosts have no cluster ${name}.` : `The cluster ${name} is removed from ${hosts.join(', ')}.`,
      ...kept.map((folder) => `Its files, etcd keys and token are kept in ${folder}; \`./regent deploy FILE\` starts it again.`),
      ...(purge && file.settings.storage !== undefined ? [`The site's share in ${file.settings.storage} was not deleted.`] : []),
      ...(purge && file.settings.infraEtcd !== undefined ? [`Delete /regent/${name}/ in the site's etcd before you reuse the name.`] : []),
      ...(packages.length === 0 ? [] : [`These Debian packages stay installed, with their services disabled: ${packages.join(' ')}`]),
    ];
    output.out(
      `${output.json ? JSON.stringify({ name, removed: fleet.record !== null, hosts, kept, snapshot, packages }) : lines.join('\n')}\n`,
    );
    return 0;
  });
}

/** A cluster that never finished starting, or is partly removed, has keys to save only if its etcd runs. */
async function finalSnapshot({ record }: Fleet, servers: readonly Server[]): Promise<Snapshot | null> {
  const api = new AgentApi(servers);
  if (record?.state === 'running') return saveKeys(api, await api.status());
  const status = await new AgentApi(servers, 0).status().catch(() => null);
  return status?.leader == null ? null : saveKeys(api, status);
}

/** The standbys stop first, because one of them would launch the containers again. */
async function tearDown({ record }: Fleet, servers: readonly Server[]): Promise<void> {
  const active = await new AgentApi(servers, record?.state === 'running' ? undefined : 0).activeServer();
  await inParallel(
    servers.filter((server) => server !== active),
    (server) => server.call('stopDaemon'),
  );
  await active.call('tearDown', tearDownMs);
}
