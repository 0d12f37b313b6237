/** What `run` needs. Contacts only the Mesos and the infra etcd that the settings name, and without --trial only reads. */
import { constants, existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { infraEtcdFrom } from '../../adapters/store/infra-etcd.ts';
import { readKeyFile } from '../../adapters/store/key-file.ts';
import { accessOf, createEtcdJsonClient, type EtcdServers } from '../../adapters/clients/etcd-json.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import type { Settings } from '../../domain/settings.ts';
import { refuseData, refuseNotebookDir } from '../../domain/settings/topics/notebooks.ts';
import { existingParent, canAccess } from '../../util/files.ts';
import type { Output } from '../../util/output.ts';
import { resourcesOf } from '../../protocols/calico/resources.ts';
import type { Options } from '../../config/options.ts';
import { gatherSettings } from '../../config/sources.ts';
import { error, ok, runChecks, skipped, warning, type Checks, type Finding, type Result } from '../../host/checks/result.ts';
import { examineAgents } from '../../host/checks/agents.ts';
import { ownImageEtcd } from '../../host/checks/etcd-release.ts';
import { addressChecks, checkKeyPair, sharedChecks } from '../../host/checks/settings.ts';
import { daemonSettings, missingSettings } from '../../daemon/settings.ts';
import { labUrl } from '../../daemon/lab-url.ts';
import { checkPrincipal } from '../../host/checks/principal.ts';
import { checkSso } from '../../host/checks/sso.ts';

export async function examineExternal(settings: Settings, options: Options, output: Output): Promise<readonly Finding[]> {
  const findings = [
    ...(await runChecks(deploymentChecks(settings, options))),
    ...(await examineAgents(settings, { cgroupVersion: null, hasExecutorWrapper: false })),
  ];
  // An image that Regent has built keeps its tag in a registry.
  const { image = '' } = settings;
  const etcd = image === '' || /\bregent-node:[\da-f]{12}$/.test(image) ? [] : [ownImageEtcd(image)];
  if (options['trial'] === false) return [...findings, ...etcd];
  const obstacle = options['trial'] === true ? obstacleOf(findings) : withoutTrial;
  if (obstacle !== null) return [...findings, { id: 'trial', ...obstacle }, ...etcd];
  return [...findings, ...(await (await import('./trial/run.ts')).runTrial(daemonSettings(settings), output)), ...etcd];
}

const withoutTrial = skipped(
  'not checked: whether the agents can start the image on the network, whether this host reaches the containers, and the share',
  "Add --trial, on the daemon's host. It launches one short task on each agent.",
);

/** After an error in one of these checks, the trial would only repeat it. */
const prerequisites = ['required-settings', 'mesos', 'infra-etcd', 'calico'];

function obstacleOf(findings: readonly Finding[]): Result | null {
  if (findings.some(({ id, status }) => id === 'settings' && status === 'skipped'))
    return error("no trial without the daemon's settings", "Run this on the daemon's host, with --config FILE.");
  const failed = findings.find(({ id, status }) => status === 'error' && prerequisites.includes(id));
  return failed === undefined ? null : skipped(`no trial, because of the error in ${failed.id}`, 'Fix it, then repeat this command.');
}

function deploymentChecks(settings: Settings, options: Options): Checks {
  const { name, infraEtcd, keyFile, socket } = settings;
  if ((infraEtcd ?? keyFile ?? settings.network) === undefined)
    return { settings: () => skipped("the daemon's settings are not checked", "Run this on the daemon's host, with --config FILE.") };
  let reachable: EtcdServers | undefined;
  return {
    settings: () => ok(`valid for the cluster ${gatherSettings(options, process.env).name}`),
    'notebook-dir': () => refuseNotebookDir(settings) ?? null,
    data: () => refuseData(settings) ?? null,
    'required-settings': () => {
      const missing = missingSettings(settings);
      return missing.length === 0 ? null : error(`missing: ${missing.join(', ')}`, 'Add them to the config file.');
    },
    'key-file': () => {
      if (keyFile === undefined) return null;
      if (!existsSync(keyFile))
        return (
          cannotCreate(keyFile) ??
          warning(`${keyFile} does not exist`, 'For an existing cluster, copy its key there. A new one creates it.')
        );
      readKeyFile(keyFile);
      return ok(keyFile);
    },
    socket: () => (socket === undefined ? null : (cannotCreate(socket) ?? ok(socket))),
    // A busy address is only a warning: the cluster's own daemon or gateway may hold it, or it may belong to another host.
    ...addressChecks(settings, () => warning),
    ...sharedChecks(settings),
    'mesos-principal': () => checkPrincipal(settings),
    sso: () => checkSso(settings, labUrl(settings)),
    'infra-etcd-cert': () => checkKeyPair('infra-etcd', settings.infraEtcdCert, settings.infraEtcdKey),
    'infra-etcd': async () => {
      if (infraEtcd === undefined) return null;
      const access = accessOf(infraEtcdFrom(infraEtcd, settings));
      const problems: string[] = [];
      for (const endpoint of infraEtcd) {
        const server = { ...access, endpoints: [endpoint] };
        try {
          await createEtcdJsonClient(server).get(`/regent/${name}/exposure`);
          reachable = server;
        } catch (cause) {
          problems.push(`${new URL(endpoint).host}: ${errorMessageOf(cause)}`);
        }
      }
      if (problems.length === 0) return ok('every endpoint answers');
      return (reachable === undefined ? error : warning)(problems.join('; '), 'Start that etcd, or correct the infra-etcd settings.');
    },
    calico: () => {
      if (settings.networkPolicy === 'off') return null;
      return reachable === undefined ? skipped('not checked without the infra etcd', 'Fix infra-etcd first.') : checkCalico(reachable);
    },
  };
}

async function checkCalico(etcd: EtcdServers): Promise<Result> {
  try {
    const { keys } = await createEtcdJsonClient(etcd).list(resourcesOf('ippools'));
    return keys.length > 0
      ? ok(`IP pools: ${keys.length}`)
      : warning('the infra etcd has no Calico IP pool', "Create one with calicoctl, or set infra-etcd to Calico's datastore.");
  } catch (cause) {
    return error(errorMessageOf(cause), "Check that the infra etcd responds, and that the daemon's etcd user may read /calico/.");
  }
}

function cannotCreate(path: string): Result | null {
  const folder = existingParent(dirname(path));
  if (canAccess(`${folder}/.`, constants.W_OK)) return null;
  return error(`cannot create ${path}: ${folder} is not a writable folder`, "Run as the daemon's user, or choose another path.");
}
