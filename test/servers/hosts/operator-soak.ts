/** The slower checks of operator commands. Each needs a healthy cluster on three hosts, and undoes its changes. */
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { issueCertificate, makeTlsAuthority } from '../../../src/adapters/tls/authority.ts';
import type { KnownDeployment } from '../../../src/modes/servers/access/cache.ts';
import { hostPaths, unitName } from '../../../src/modes/servers/paths.ts';
import { serverRules } from '../../support/alert-rules.ts';
import { assertFails, assertInspector, cacheFiles, checkWithHostDown, onWorkstation, start, statusOf } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { Server } from './site/site.ts';

const activeServer = async (cluster: DeployedCluster): Promise<Server> =>
  (await cluster.activeDaemon())?.server ?? assert.fail('no daemon');
const onAll = ({ site }: DeployedCluster, script: string): Promise<unknown> => Promise.all(site.servers.map(({ host }) => host.sh(script)));
const undo = (work: () => Promise<unknown>): AsyncDisposable => ({
  [Symbol.asyncDispose]: async () => {
    await work();
  },
});

/** By test name. */
export const operatorSoak: Readonly<Record<string, (cluster: DeployedCluster) => Promise<void>>> = {
  async 'a workstation replaces credentials that are expired, revoked or damaged'(cluster) {
    await cluster.status();
    const [file = ''] = cacheFiles(cluster);
    const cached = (): KnownDeployment => JSON.parse(readFileSync(file, 'utf8')) as KnownDeployment;
    const expired = issueCertificate(makeTlsAuthority('old'), { subject: 'old', uses: ['client'], validForMs: -1 });
    const pem = join(cluster.site.workstation.home, 'operator.pem');
    const endpoint = /--endpoint (\S+)/.exec(await cluster.run('credentials', pem))?.[1] ?? assert.fail();
    await using _file = undo(async () => rmSync(pem));
    const explicit = ['status', '--endpoint', endpoint, '--credentials', pem];
    assert.match(await cluster.run(...explicit), /3 of 3 reachable/);
    for (const spoil of [
      async () => writeFileSync(file, JSON.stringify({ ...cached(), credentials: expired.certificate + expired.privateKey })),
      () => cluster.run('credentials', '--revoke-all'),
      async () => writeFileSync(file, '{"format":1'),
    ]) {
      await spoil();
      const spoiled = readFileSync(file, 'utf8');
      await cluster.status();
      assert.ok(!spoiled.includes(JSON.stringify(cached().credentials ?? assert.fail())));
    }
    await assertFails(cluster, explicit, 1, /TLS authentication/);
  },

  async 'commands work if only SSH reaches the hosts'(cluster) {
    await onAll(cluster, `nft 'table inet ssh-only { chain input { type filter hook input priority 0; tcp dport 7443 drop; }; }'`);
    await using _rule = undo(() => onAll(cluster, 'nft delete table inet ssh-only'));
    const { launcher, name } = cluster;
    assert.match(await cluster.run('status'), /3 of 3 reachable/);
    assert.equal(await onWorkstation(cluster, launcher, 'ssh', '--name', name, `${name}-0`, 'id', '-un'), 'regent');
    for (const file of cacheFiles(cluster)) rmSync(file);
  },

  async 'status, token, logs, doctor and verify work without a daemon'(cluster) {
    const token = await cluster.run('token');
    await onAll(cluster, `systemctl stop ${unitName(cluster.name, 'daemon')}`);
    await using _daemons = undo(() => onAll(cluster, `systemctl start ${unitName(cluster.name, 'daemon')}`));
    await assertFails(cluster, ['status'], 1, /serving, without a daemon[^]*daemon on host2 is inactive/);
    await assertFails(cluster, ['doctor'], 1, /daemon on host2 is inactive/);
    assert.equal(await cluster.run('status', '--check'), 'ready\n');
    assert.equal(await cluster.run('token'), token);
    assert.match(await cluster.run('logs', 'host2/daemon'), /daemon ended/);
    await cluster.verify();
  },

  async 'verify, status and the metrics report an offline replica and a stray container'(cluster) {
    const { name, site } = cluster;
    const { deployment, applied } = await statusOf(cluster);
    const { host } = site.server(3);
    if (deployment.mesos === 'embedded') {
      const docker = `docker -H unix://${hostPaths(name).run}/docker.sock`;
      const id = (await host.sh(`${docker} run -d --network none --entrypoint sleep ${applied?.image} 600`)).trim();
      await using _stray = undo(() => host.sh(`${docker} rm -f ${id}`));
      await assertFails(cluster, ['verify'], 1, new RegExp(`✗ C1[^✓]*${id.slice(0, 12)} runs for no task`));
    }
    await host.sh(`systemctl stop ${unitName(name, 'ceph-osd')}`);
    await using _store = undo(() => host.sh(`systemctl start ${unitName(name, 'ceph-osd')}`));
    await assertFails(cluster, ['verify'], 1, /✗ C6.*\n.*replica on host3 is offline/);
    assert.match(
      await cluster.run('status'),
      /redundancy is lost[^]*2 of 3 replicas online[^]*storage is recovering[^]*replica on host3 is offline/,
    );
    const metrics = await (
      await activeServer(cluster)
    ).host.sh(`curl -fsS --unix-socket /run/regent-api/${name}.sock localhost/v1/metrics`);
    assert.match(metrics, /^regent_redundant\{.*\} 0$/m);
    assert.match(metrics, /^regent_host_service_up\{host="host3",service="ceph-osd".*\} 0$/m);
    for (const metric of serverRules.flatMap(({ expr }) => expr.match(/regent_\w+/g) ?? []))
      assert.ok(metrics.includes(`\n${metric}{`), metric);
  },

  async 'keys and tokens are rotated, and a snapshot is restored'(cluster) {
    const { launcher, name } = cluster;
    const etcdctl = (...args: string[]): Promise<string> =>
      onWorkstation(cluster, launcher, 'ssh', '--name', name, '--root', `${name}-0`, 'etcdctl', ...args);
    await cluster.run('rotate');
    const { token, jupyterUrl } = JSON.parse(await cluster.run('rotate', '--token', '--json')) as { token: string; jupyterUrl: string };
    assert.notEqual(jupyterUrl, cluster.url);
    cluster.url = jupyterUrl;
    assert.match(await onWorkstation(cluster, 'curl', '-fsSk', new URL(`/api/me?token=${token}`, jupyterUrl).href), /identity/);
    await etcdctl('put', 'operator', 'before');
    const file = /--snapshot (\S+)/.exec(await cluster.run('snapshot'))?.[1] ?? assert.fail();
    await etcdctl('put', 'operator', 'after');
    await cluster.run('recover', '--snapshot', file, '--yes');
    assert.equal(await etcdctl('get', 'operator', '--print-value-only'), 'before');
  },

  async 'a backup over SFTP contains the shared files'(cluster) {
    const { launcher, name, site } = cluster;
    const { host, address } = site.server(3);
    const folder = '/var/tmp/operator-backup';
    await onAll(cluster, `umask 022; mkdir ${folder}; ssh-keygen -q -t ed25519 -N '' -f ${folder}/key`);
    await using _folders = undo(() => onAll(cluster, `rm -r ${folder}`));
    await host.sh(`umask 022; useradd --home-dir ${folder}/home --create-home --password '*' archive; mkdir ${folder}/home/.ssh`);
    await using _account = undo(() => host.sh('userdel --force archive'));
    for (const server of site.servers) {
      writeFileSync(server.host.path(`${folder}/known`), `${address} ${await host.sh('cat /etc/ssh/ssh_host_ed25519_key.pub')}`);
      appendFileSync(host.path(`${folder}/home/.ssh/authorized_keys`), await server.host.sh(`cat ${folder}/key.pub`));
    }
    const [password, variables] = [join(site.workstation.home, 'password'), join(site.workstation.home, 'sftp.env')];
    writeFileSync(password, 'secret');
    writeFileSync(variables, `SSH_IDENTITY_FILE=${folder}/key\nSSH_KNOWN_HOSTS_FILE=${folder}/known\n`);
    await onWorkstation(cluster, launcher, 'ssh', '--name', name, `${name}-1`, 'echo backed-up-text > /shared/notebooks/operator.txt');
    await assertFails(cluster, ['backup', '--repository', '/srv/backup', '--password-file', password], 2, /sftp: or s3:/);
    const repository = `${folder}/home/repository`;
    await cluster.run(
      'backup',
      '--repository',
      `sftp:archive@${address}:${repository}`,
      '--password-file',
      password,
      '--credentials-file',
      variables,
    );
    const dump = `for id in $(ls ${repository}/snapshots); do RESTIC_PASSWORD=secret restic --no-cache -r ${repository} dump $id /; done`;
    assert.match(await host.sh(`${dump} | grep -ao backed-up-text`), /backed-up-text/);
  },

  async 'a deploy of the unchanged file keeps what drain, scale and apply changed'(cluster) {
    const before = await cluster.status();
    await assertFails(cluster, ['drain', 'host9'], 2, /host1, host2, host3/);
    await cluster.run('drain', 'host2');
    await cluster.run('scale', '4');
    await cluster.run('apply', '--cpus', '0.4', '--log-level', 'debug');
    await cluster.deploy();
    const { containers, applied, drained } = await cluster.status();
    assert.deepEqual([containers.length, applied?.cpus, applied?.logLevel, drained], [4, 0.4, 'debug', ['host2']]);
    assert.ok(containers.every(({ agent }) => agent !== 'host2'));
    await cluster.run('undrain', 'host2');
    await cluster.run('scale', '3');
    await cluster.run('apply', '--cpus', String(before.applied?.cpus), '--log-level', 'info');
    await cluster.run('rebalance');
  },

  async 'running commands outlast a power cut of the active daemon'(cluster) {
    const lost = await activeServer(cluster);
    await using logs = start(cluster, 'logs', 'daemon', '--follow', '--lines', '1');
    await using watch = start(cluster, 'status', '--watch');
    await using inspector = start(cluster, 'inspect');
    const url = await inspector.prints(/http:\S+(?=\n)/);
    await logs.prints(new RegExp(`${lost.name} daemon: `));
    await using scale = start(cluster, 'scale', '4');
    await watch.prints(/Size +4 containers/);
    await cluster.site.cut(lost);
    try {
      await watch.prints(new RegExp(`${lost.name} is unreachable`));
      await assertInspector(cluster, url);
      await scale.prints(/has 4 containers/);
      await checkWithHostDown(cluster, lost);
      await assertFails(cluster, ['verify'], 1, /^[^✗]*✗ C6[^✗]*not checked \(C1\)[^✗]*$/);
    } finally {
      await lost.host.boot();
    }
    await logs.prints(new RegExp(`${lost.name} daemon: .*daemon started`));
    await cluster.run('scale', '3');
  },
};
