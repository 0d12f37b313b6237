/** The ZooKeeper ensemble of the Mesos masters. A member's id is its host's seat. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { restrictEnsemble } from '../../../adapters/zookeeper/restrict.ts';
import { java, zooKeeperConfig, zooKeeperJars, zooKeeperMode, zooKeeperProgram } from '../../../host/zookeeper.ts';
import { installFile } from '../../../util/files.ts';
import { controlHosts, isControlHost, settingsOf, type Host } from '../deployment.ts';
import type { Part, PartContext, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { serviceFile } from '../unit-file.ts';
import { withoutCapabilities } from './engines/layout.ts';
import { ensembleOf, randomSecrets, zooKeeperPort } from './engines/mesos-access.ts';
import { highPriority, secretOf } from './support.ts';

const quorumPort = 2888;
const electionPort = 3888;

const dataFolder = ({ paths }: Placement): string => join(paths.data, 'zookeeper');
/** Members resolve these names in a private hosts file on every connection, so replacing a host restarts no other member. */
const memberName = ({ seat }: Host): string => `zookeeper-${String(seat)}`;

function configuration(placement: Placement): string {
  const ensemble = controlHosts(placement.deployment).map((member) => `${memberName(member)}:${quorumPort}:${electionPort}`);
  return zooKeeperConfig(
    { address: placement.host.meshAddress, port: zooKeeperPort, dataDir: dataFolder(placement), ensemble },
    {
      initLimit: 20,
      // Followers abandon a dead leader after 2 s (four ticks).
      syncLimit: 4,
      cnxTimeout: 1_000,
      // By default, a member that was alone for a while polls the others only once a minute.
      'fastleader.maxNotificationInterval': 2_000,
      // 0 retries forever, because the mesh address may be missing for a while after a boot.
      electionPortBindRetry: 0,
      preAllocSize: 1_024,
      'quorum.auth.enableSasl': true,
      'quorum.auth.learnerRequireSasl': true,
      'quorum.auth.serverRequireSasl': true,
    },
  );
}

function quorumLogin(context: PartContext): string {
  const secret = secretOf(context.secrets, 'zookeeper/quorum');
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
  return `QuorumServer { ${module} user_member="${secret}"; };\nQuorumLearner { ${module} username="member" password="${secret}"; };\n`;
}

async function health({ host }: Placement): Promise<string | null> {
  return (await zooKeeperMode(`${host.meshAddress}:${zooKeeperPort}`, 3_000)) === null ? 'ZooKeeper is not part of a quorum' : null;
}

export const zookeeper: Part = {
  name: 'zookeeper',
  runsOn: ({ deployment, host }) =>
    isControlHost(host) && deployment.mesos.kind !== 'external' && settingsOf(deployment).zookeeper === undefined,
  needs: ({ host }) => ({
    packages: [
      { name: 'default-jre-headless', provides: java },
      { name: 'libzookeeper-java', provides: zooKeeperJars[0] },
    ],
    ports: [zooKeeperPort, quorumPort, electionPort].map((port) => ({ port, protocol: 'tcp', address: host.meshAddress })),
  }),
  createSecrets: () => randomSecrets('zookeeper/client', 'zookeeper/quorum'),

  resources(context) {
    const { deployment, paths } = context;
    const file = (name: string, content: string) => ({ path: join(paths.config, 'zookeeper', name), content });
    const config = file('zoo.cfg', configuration(context));
    const login = file('jaas.conf', quorumLogin(context));
    const addresses = controlHosts(deployment).map((member) => `${member.meshAddress} ${memberName(member)}\n`);
    const hosts = file('hosts', addresses.join(''));
    const text = serviceFile({
      description: `ZooKeeper of Regent cluster ${deployment.name}`,
      program: zooKeeperProgram(config.path, {
        'java.security.auth.login.config': login.path,
        'jdk.net.hosts.file': hosts.path,
        'sun.net.inetaddr.ttl': 0,
        // FIPS mode rules out the digest mechanism.
        'zookeeper.fips-mode': false,
      }),
      after: [unitName(deployment.name, 'mesh')],
      service: { ...withoutCapabilities, ...highPriority, SuccessExitStatus: 143 },
    });
    return {
      files: [config, login, hosts],
      units: [{ name: unitName(deployment.name, 'zookeeper'), text, restartOn: [config.path, login.path] }],
    };
  },

  async prepare(context) {
    const idFile = join(dataFolder(context), 'myid');
    if (!existsSync(idFile)) installFile(idFile, `${String(context.host.seat)}\n`);
  },
  configure: (context) => restrictEnsemble(ensembleOf(context)),
  health,
  canLose: health,
};
