/** The infra etcd: a member on each control host, and the logins of its clients on every host. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setEtcdUsers, type EtcdUser } from '../../../adapters/store/etcd-users.ts';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { infraEtcdProgram, infraPeerUrl, infraUsers, permissionsOf, type InfraUser } from '../../../host/infra-etcd.ts';
import { flags } from '../../../host/program.ts';
import { controlHosts, isControlHost } from '../deployment.ts';
import type { Part, PartContext, Placement, Unit } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { etcdMemberSubject, networkUnits, tlsFiles } from './certificates.ts';
import { infraEtcdAccess, loginFile, usesSiteEtcd } from './etcd-access.ts';
import { etcdDataFolder, joinCluster, memberName, removeDeparted } from './etcd-members.ts';
import { gatewayFileMode } from './gateway-account.ts';
import { meshDevice } from './mesh.ts';
import { highPriority, sandbox, pickSecrets, secretOf, seeLog, writeIfChanged } from './support.ts';

/** A digest of the configured users. Granting a role again would make every client log in again. */
const usersKey = '/regent-deployment/users';

const hasMember = ({ deployment, host }: Placement): boolean => isControlHost(host) && !usesSiteEtcd(deployment);
const passwordName = (user: InfraUser): string => `etcd/${user}`;
/** The member's bootstrap settings. etcd uses them only while it has no data, so a change needs no restart. */
const bootstrapFile = (paths: HostPaths): string => join(paths.config, 'infra-etcd.env');

function memberUnit({ deployment: { name, version }, host, paths }: Placement): Unit {
  const { ca, etcdMember } = tlsFiles(paths);
  const { command } = infraEtcdProgram({
    executable: join(paths.etcdFolder, 'etcd'),
    address: host.meshAddress,
    dataDir: etcdDataFolder(paths),
    tls: { ca, server: etcdMember },
    memberName: memberName(host),
  });
  // The election timeout is short: a new leader also extends all leases by it, so it delays a failover more than once.
  const clustering = flags({ 'heartbeat-interval': 100, 'election-timeout': 500, 'peer-cert-allowed-cn': etcdMemberSubject });
  const text = serviceFile({
    description: `Infra etcd of ${name}`,
    program: { command: [...command, ...clustering] },
    after: networkUnits(name),
    service: {
      ...highPriority,
      ...sandbox,
      MemorySwapMax: 0,
      ReadWritePaths: etcdDataFolder(paths),
      EnvironmentFile: bootstrapFile(paths),
      OOMScoreAdjust: -900,
    },
  });
  return { name: unitName(name, 'infra-etcd'), text, restartOn: [version] };
}

function usersOf({ deployment, secrets }: PartContext): readonly EtcdUser[] {
  const base = permissionsOf(deployment.name);
  // On servers the daemon also writes the network policy and releases leaked addresses.
  const permissions = { ...base, root: [], daemon: [...base.daemon, ...base.calico] };
  return infraUsers.map((name) => ({ name, password: secretOf(secrets, passwordName(name)), permissions: permissions[name] }));
}

/** Makes a linearizable read from this host's member, which succeeds only if the member is in the quorum and has caught up. */
async function probe(context: PartContext): Promise<string | null> {
  const access = infraEtcdAccess(context, 'calico');
  const endpoints = hasMember(context) ? access.endpoints.slice(0, 1) : access.endpoints;
  try {
    await createEtcdJsonClient({ ...access, endpoints }, 3_000).get('/calico/');
    return null;
  } catch (error) {
    const advice = `check that firewalls allow all traffic on ${meshDevice(context.deployment.name)}, and ${seeLog(context, 'infra-etcd')}`;
    return hasMember(context) ? `${errorMessageOf(error)}; ${advice}` : errorMessageOf(error);
  }
}

export const infraEtcd: Part = {
  name: 'infra-etcd',
  runsOn: () => true,
  needs: (placement) => ({
    ports: hasMember(placement) ? [2379, 2380].map((port) => ({ port, protocol: 'tcp', address: placement.host.meshAddress })) : [],
  }),
  createSecrets: () => Object.fromEntries(infraUsers.map((user) => [passwordName(user), randomBytes(24).toString('hex')])),
  workerSecrets: (_, secrets) =>
    pickSecrets(secrets, passwordName('calico'), ...['ca', 'cert', 'key', 'login'].map((kind) => `file/infra-etcd-${kind}`)),

  resources(context) {
    if (usesSiteEtcd(context.deployment)) return {};
    const users: readonly InfraUser[] = hasMember(context) ? infraUsers : ['calico'];
    return {
      files: users.map((user) => ({
        path: loginFile(context.paths, user),
        content: `${user}:${secretOf(context.secrets, passwordName(user))}\n`,
        mode: user === 'gateway' ? gatewayFileMode : 0o600,
      })),
      units: hasMember(context) ? [memberUnit(context)] : [],
    };
  },

  async changeMembers(context) {
    if (hasMember(context)) await removeDeparted(context);
  },

  async prepare(context) {
    if (!hasMember(context)) return;
    const { deployment, paths } = context;
    const members = controlHosts(deployment).map((host) => `${memberName(host)}=${infraPeerUrl(host.meshAddress)}`);
    const state = await joinCluster(context);
    writeIfChanged(
      bootstrapFile(paths),
      `ETCD_INITIAL_CLUSTER=${members.join(',')}\nETCD_INITIAL_CLUSTER_STATE=${state}\nETCD_INITIAL_CLUSTER_TOKEN=${deployment.id}\n`,
    );
    mkdirSync(etcdDataFolder(paths), { recursive: true, mode: 0o700 });
  },

  async configure(context) {
    if (usesSiteEtcd(context.deployment)) return;
    const root = infraEtcdAccess(context, 'root');
    const etcd = createEtcdJsonClient(root);
    const users = usersOf(context);
    const digest = createHash('sha256').update(JSON.stringify(users)).digest('hex');
    if ((await etcd.get(usersKey))?.value === digest) return;
    await setEtcdUsers(root, users, false);
    // Use a new client, because the first may have connected before authentication was enabled.
    await createEtcdJsonClient(root).put(usersKey, digest);
    context.report('set the etcd users and roles');
  },

  health: probe,
  canLose: probe,
};
