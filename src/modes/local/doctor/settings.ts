/** Whether `up` can start with these settings, and with the ones that the cluster has saved. */
import { existsSync } from 'node:fs';
import { readSettings, requireSafeAddresses, type Settings } from '../../../domain/settings.ts';
import { replicated } from '../../../domain/settings/topics/infrastructure.ts';
import { clusterPids } from '../host/cgroups.ts';
import { bridgePortChecks, hostChecks, isRoot, needsRoot } from '../lifecycle/host-checks.ts';
import { readAgentLogin } from '../control-plane/agent-login.ts';
import { clusterPaths, readDescription } from '../description.ts';
import { chooseNotebookDir } from '../notebook-dir/choose.ts';
import { limitationsOf, nestedMountWarnings, notebookDirWarnings } from '../notebook-dir/mount.ts';
import { checkPool, masterPorts } from '../settings/settings.ts';
import { planCeph } from '../share/ceph/record.ts';
import { sharePath } from '../share/choice.ts';
import { chooseStorage } from '../share/choose-folder.ts';
import { configPath } from '../access/cluster-files.ts';
import type { Output } from '../../../util/output.ts';
import { planStart } from '../lifecycle/start-plan.ts';
import { error, failure, ok, runChecks, warning, type Checks, type Finding, type Result } from '../../../host/checks/result.ts';
import { addressChecks, sharedChecks } from '../../../host/checks/settings.ts';
import { hostCgroupVersion } from '../../../host/apache-mesos.ts';
import { examineAgents } from '../../../host/checks/agents.ts';
import { ownImageEtcd } from '../../../host/checks/etcd-release.ts';
import { runTrial } from './trial.ts';
import type { Options } from '../../../config/options.ts';
import { labUrl } from '../../../daemon/lab-url.ts';
import { checkSso } from '../../../host/checks/sso.ts';
import { describeFolder } from '../../../storage/data-folders/folder.ts';
import { chooseDataFolders } from '../../../storage/data-folders/choose.ts';

/**
 * Whether the cluster has been started. A failed `up` also leaves processes, so check for the configuration too. Only root can see that
 * file.
 */
const isStarted = (name: string): boolean => clusterPids(name).length > 0 && (!isRoot || existsSync(configPath(name)));

export async function examineLocalCluster(given: Settings, options: Options, output: Output): Promise<readonly Finding[]> {
  const { settings, checks } = localClusterChecks(given, options, output);
  const agents = await examineAgents(settings, {
    cgroupVersion: hostCgroupVersion(),
    hasExecutorWrapper: true,
    detectsContainerizer: true,
    localLogin: readAgentLogin(clusterPaths(given.name).run),
  });
  const etcd = settings.image === undefined ? [] : [ownImageEtcd(settings.image)];
  const findings = [...(await runChecks(checks)), ...agents, ...etcd];
  if (options['trial'] === true && isStarted(given.name)) {
    const refusal = error('no trial beside a running local cluster', 'Run `./regent verify`, which checks the running containers.');
    return [...findings, { id: 'trial', ...refusal }];
  }
  if (options['trial'] === false || isStarted(given.name)) return findings;
  return [...findings, ...(await runTrial(settings, findings))];
}

function localClusterChecks(given: Settings, options: Options, output: Output): { readonly settings: Settings; readonly checks: Checks } {
  let settings = given;
  let isListenFixed = given.listen !== readSettings([]).listen;
  let isFolderNamed = true;
  let result = ok(isRoot ? 'valid' : 'valid; only root can read the saved settings');
  try {
    if (isRoot) {
      const plan = planStart(options, { ...output, quiet: true });
      settings = plan.settings;
      isListenFixed = 'listen' in plan.explicit;
      isFolderNamed = !('notebook-dir' in plan.inherited);
    } else requireSafeAddresses(given);
  } catch (cause) {
    result = failure(cause);
  }
  // With --tls, the certificate may not exist yet.
  const url = labUrl({ ...settings, tlsCert: settings.tls ? '' : settings.tlsCert });
  const checks = {
    settings: () => result,
    ...hostChecks(settings),
    ...sharedChecks(settings),
    sso: () => checkSso(settings, url),
    'notebook-dir': () => checkFolder(settings, isFolderNamed),
    storage: async () => {
      if (settings.storage !== undefined && !isRoot) return needsRoot;
      if (settings.storage === replicated) return ok(`CephFS, with three stores of ${planCeph(settings).storeMib} MiB`);
      const storage = await chooseStorage(settings, options);
      return storage === undefined ? null : ok(`one copy of the files, in "${sharePath(storage)}"`);
    },
    data: async () => {
      if (settings.data === undefined) return null;
      return isRoot ? ok((await chooseDataFolders(settings, [], { config: options['config'] })).map(describeFolder).join(', ')) : needsRoot;
    },
  };
  if (isStarted(settings.name))
    return { settings, checks: { ...checks, cluster: () => ok('running; `./regent status` shows its health') } };
  const beforeStart: Checks = {
    // If the default port is taken, `up` picks another.
    ...addressChecks(settings, (flag) => (flag === 'listen' && !isListenFixed ? warning : error)),
    ...bridgePortChecks(settings.mesos === undefined ? masterPorts(settings) : []),
    pool: () => {
      if (!isRoot) return needsRoot;
      checkPool(settings.name, settings.pool);
      return ok(`${settings.pool ?? 'a private network'} is free`);
    },
  };
  return { settings, checks: { ...checks, ...beforeStart } };
}

async function checkFolder(settings: Settings, isNamed: boolean): Promise<Result | null> {
  if (settings.notebookDir === undefined) return null;
  if (!isRoot) return needsRoot;
  const running = isStarted(settings.name) ? readDescription(settings.name) : null;
  const folder = running?.notebookDir ?? (await chooseNotebookDir(settings, isNamed));
  if (folder === undefined) return null;
  const problems = running === null ? [...nestedMountWarnings(folder.path), ...limitationsOf(folder)] : notebookDirWarnings(running);
  if (problems.length > 0) return warning(problems.join('; '), 'See docs/guides/host-folders.md.');
  return ok(`"${folder.path}"; new files belong to ${folder.uid}:${folder.gid}`);
}
