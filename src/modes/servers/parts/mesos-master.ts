/** A Mesos master on each control host. */
import { join } from 'node:path';
import { mesosMasterProgram } from '../../../host/mesos.ts';
import type { Program } from '../../../host/program.ts';
import { controlHostCount, isControlHost } from '../deployment.ts';
import type { Part, PartContext, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { installedProgram, mesosBuild, mesosNeeds } from './engines/installed-mesos.ts';
import { withoutCapabilities } from './engines/layout.ts';
import {
  agentPrincipal,
  credentialOf,
  credentialsFile,
  frameworkPrincipal,
  frameworkSecretFile,
  isGaugeSet,
  queryMesos,
  randomSecrets,
  zooKeeperSessionMs,
  zooKeeperUrl,
} from './engines/mesos-access.ts';

const port = 5050;

/** Every host has the agents' secret, so it must neither launch nor stop tasks. Each ACL of Mesos has its own name for its object. */
const deniedToAgents = {
  register_frameworks: 'roles',
  run_tasks: 'users',
  teardown_frameworks: 'framework_principals',
  mark_agents_gone: 'agents',
  drain_agents: 'agents',
  deactivate_agents: 'agents',
  update_maintenance_schedules: 'machines',
  start_maintenances: 'machines',
};
const acls = Object.fromEntries(
  Object.entries(deniedToAgents).map(([action, object]) => [
    action,
    [{ principals: { values: [agentPrincipal] }, [object]: { type: 'NONE' } }],
  ]),
);

function masterProgram(placement: Placement, urlFile: string, credentials: string): Program {
  const { deployment, host, paths } = placement;
  const workDir = join(paths.data, 'mesos-master');
  const url = `file://${urlFile}`;
  if (deployment.mesos.kind === 'embedded') {
    const zookeeper = { url, sessionMs: zooKeeperSessionMs };
    return mesosMasterProgram(paths.runtime, {
      address: host.meshAddress,
      port,
      workDir,
      credentialsFile: credentials,
      agentPrincipal,
      zookeeper,
    });
  }
  return installedProgram(placement, 'mesos-master', [
    `--port=${port}`,
    `--hostname=${host.meshAddress}`,
    `--cluster=${deployment.name}`,
    `--work_dir=${workDir}`,
    `--zk=${url}`,
    `--quorum=${Math.floor(controlHostCount / 2) + 1}`,
    `--credentials=${credentials}`,
    `--acls=${JSON.stringify(acls)}`,
    '--authenticate_agents',
    '--authenticate_frameworks',
    '--authenticate_http_frameworks',
    '--http_framework_authenticators=basic',
    '--allocation_interval=250ms',
    // A new leader whose request to a replica was lost does not repeat it. It exits after this time, and another one takes over.
    '--registry_fetch_timeout=15secs',
  ]);
}

async function health(context: PartContext): Promise<string | null> {
  const credential = credentialOf(context, frameworkPrincipal);
  if ((await queryMesos(context, port, '/master/redirect', credential)).status !== 307) return 'no Mesos master is elected';
  if (context.deployment.mesos.kind === 'embedded') return null;
  // An empty replica needs both others to catch up, and does not vote until then.
  return (await isGaugeSet(context, port, 'registrar/log/recovered', credential)) ? null : "the master's replicated log has not caught up";
}

export const mesosMaster: Part = {
  name: 'mesos-master',
  runsOn: ({ deployment, host }) => isControlHost(host) && deployment.mesos.kind !== 'external',
  needs: (placement) => mesosNeeds(placement, 'mesos-master', port),
  createSecrets: () => randomSecrets('mesos/agent', 'mesos/regent'),

  resources(context) {
    const { deployment, paths } = context;
    const folder = join(paths.config, 'mesos-master');
    // Mesos' ZooKeeper client would spend its whole session timeout on a member that has lost power.
    const members = deployment.mesos.kind === 'installed' ? 'local' : 'all';
    const url = { path: join(folder, 'zk'), content: zooKeeperUrl(context, members) };
    const credentials = credentialsFile(folder, [credentialOf(context, agentPrincipal), credentialOf(context, frameworkPrincipal)]);
    const text = serviceFile({
      description: `Mesos master of Regent cluster ${deployment.name}`,
      program: masterProgram(context, url.path, credentials.path),
      after: [unitName(deployment.name, 'mesh')],
      unit: { After: ['mesh', 'zookeeper'].map((unit) => unitName(deployment.name, unit)) },
      service: { ...withoutCapabilities, LimitNOFILE: 16_384 },
    });
    const restartOn = [url.path, credentials.path, mesosBuild(deployment, 'mesos-master')];
    return {
      files: [url, credentials, { path: frameworkSecretFile(paths), content: credentialOf(context, frameworkPrincipal).secret }],
      units: [{ name: unitName(deployment.name, 'mesos-master'), text, restartOn }],
    };
  },
  health,
  canLose: health,
};
