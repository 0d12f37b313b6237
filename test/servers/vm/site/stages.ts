/** What driver.ts runs on three test hosts inside the guest, in this order. A stage keeps no state outside the site. */
import assert from 'node:assert/strict';
import { meshDevice } from '../../../../src/modes/servers/parts/mesh.ts';
import { hostPaths, unitName } from '../../../../src/modes/servers/paths.ts';
import { command } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import type { DeployedCluster } from '../../hosts/site/deployed-cluster.ts';
import type { Server } from '../../hosts/site/site.ts';
import { User } from '../../hosts/site/user.ts';

export type SiteStages = Readonly<Record<string, (cluster: DeployedCluster) => Promise<void>>>;

export interface StageRequest {
  readonly name: string;
  /** The text of this file. */
  readonly source: string;
}

/** systemd-nspawn hides these parts of /sys. Docker looks there for AppArmor, and `deploy` for WireGuard. */
const kernelFilesUnit = `[Unit]
Description=Show the kernel's modules and security file system
DefaultDependencies=no
Before=sysinit.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec '[ ! -d /sys/module ] || exit 0; \\
  mount -o remount,rw /sys; mkdir /sys/module /run/sysfs; mount -o remount,ro /sys; \\
  mount -t sysfs -o ro sysfs /run/sysfs; mount --bind /run/sysfs/module /sys/module; umount /run/sysfs'
ExecStart=sh -ec '[ -d /sys/kernel/security/apparmor ] || mount -t securityfs securityfs /sys/kernel/security'

[Install]
WantedBy=sysinit.target
`;

const containersCgroup = ({ name }: DeployedCluster): string => `/sys/fs/cgroup/regent-${name}-containers`;
const linesOf = async ({ host }: Server, script: string): Promise<readonly string[]> => (await host.sh(script)).trim().split('\n');

async function leaderOf(cluster: DeployedCluster): Promise<{ readonly server: Server; readonly cgroup: string }> {
  const { containers, leader } = await cluster.healthy();
  const { agent, containerId } = containers.find(({ taskId }) => taskId === leader) ?? assert.fail('no leader');
  const server = cluster.site.servers.find(({ name }) => name === agent) ?? assert.fail('no such server');
  return { server, cgroup: `${containersCgroup(cluster)}/${containerId}` };
}

/** Needs one container on each server. */
async function assertUsesKernel(cluster: DeployedCluster): Promise<void> {
  const { name, site } = cluster;
  const docker = `docker -H unix://${hostPaths(name).run}/docker.sock`;
  const script = `ip -details link show ${meshDevice(name)} | grep -ow wireguard; pgrep --count wireguard-go || true
    cat /sys/fs/cgroup$(systemctl show --value --property=ControlGroup ${unitName(name, 'infra-etcd')})/cpu.weight
    cat ${containersCgroup(cluster)}/{cpu.weight,memory.swap.max}
    id=$(${docker} ps --quiet --no-trunc)
    cat ${containersCgroup(cluster)}/$id/{memory.swap.max,pids.max}
    cat /proc/$(${docker} inspect --format '{{.State.Pid}}' $id)/attr/current`;
  for (const server of site.servers)
    assert.deepEqual(await linesOf(server, script), ['wireguard', '0', '1000', '200', '0', '0', '1024', 'docker-default (enforce)']);
}

/** Runs the fault while a user saves files. No acknowledged save may be lost, and a cell must run afterwards. */
async function whileUserWorks(cluster: DeployedCluster, fault: (user: User) => Promise<void>): Promise<void> {
  await using client = await cluster.client();
  const user = new User(cluster.site, client);
  await user.worksDuring(() => fault(user));
  await client.assertCellRuns();
}

export const siteStages: SiteStages = {
  async 'three test hosts have cgroup v2, AppArmor and the WireGuard module'({ site }) {
    for (const server of site.servers) {
      // The hosts have the guest's Debian release, but not its apparmor package.
      const appArmor = ['/usr/sbin/apparmor_parser', '/usr/share/apparmor-features', '/etc/apparmor', '/etc/apparmor.d'];
      await command('cp', ['--archive', '--parents', ...appArmor, server.host.path('/')]);
      await server.host.sh('apparmor_parser --version');
      await server.host.sh('umask 022; cat >/etc/systemd/system/kernel-files.service; systemctl enable --now kernel-files; sync', {
        input: kernelFilesUnit,
      });
      const facts = `stat -f -c %T /sys/fs/cgroup; grep -owE 'cpu|memory|pids' /sys/fs/cgroup/cgroup.controllers
        cat /sys/module/apparmor/parameters/enabled /sys/module/wireguard/initstate`;
      assert.deepEqual(await linesOf(server, facts), ['cgroup2fs', 'cpu', 'memory', 'pids', 'Y', 'live']);
    }
  },

  async 'deploy takes them to a URL at which a cell runs'(cluster) {
    await cluster.deploy();
    await using client = await cluster.client();
    await client.assertCellRuns();
    await client.save('kept.txt', 'from the first deploy');
  },

  async "the cluster uses the kernel's WireGuard, systemd's CPU weights and AppArmor, also after systemd reloads"(cluster) {
    await cluster.redundant();
    await assertUsesKernel(cluster);
    // systemd resets the controllers of the root cgroup, of which the containers' cgroup is a child.
    for (const { host } of cluster.site.servers) await host.sh('systemctl daemon-reload; systemctl daemon-reexec');
    await assertUsesKernel(cluster);
  },

  'verify passes': (cluster) => cluster.verify(),

  async 'a cell that exceeds mem kills only its own kernel, and nothing swaps'(cluster) {
    const before = await cluster.instances();
    const { server, cgroup } = await leaderOf(cluster);
    const limitBytes = Number(await server.host.sh(`cat ${cgroup}/memory.max`));
    await using client = await cluster.client();
    const [bystander, greedy] = [await client.startKernel(), await client.startKernel()];
    assert.equal(await client.runInKernel(bystander, 'answer = 42'), '');
    const allocate = `import threading\nthreading.Timer(0.5, lambda: globals().update(data=b'x' * ${limitBytes})).start()`;
    assert.equal(await client.runInKernel(greedy, allocate), '');
    const wasKilled = async (): Promise<boolean> => /^oom_kill [1-9]/m.test(await server.host.sh(`cat ${cgroup}/memory.events`));
    await until('the kernel is killed', wasKilled, 60_000, 500);
    assert.equal(await client.runInKernel(bystander, 'print(answer)'), '42\n');
    for (const kernel of [bystander, greedy]) await client.stopKernel(kernel);
    assert.equal(await server.host.sh(`cat ${containersCgroup(cluster)}/memory.swap.peak`), '0\n');
    assert.deepEqual(await cluster.instances(), before);
  },

  "no save is lost when the leader's host loses power": (cluster) =>
    whileUserWorks(cluster, async (user) => {
      await cluster.site.cut((await leaderOf(cluster)).server);
      await user.saved();
      await cluster.healthy();
    }),

  async 'that host rejoins when it boots'(cluster) {
    await (cluster.site.servers.find(({ host }) => !host.isRunning) ?? assert.fail('every host runs')).host.boot();
    await cluster.redundant();
    await assertUsesKernel(cluster);
  },

  async "no save is lost when the leader's host reboots, and none of its units has to be killed"(cluster) {
    const { host } = (await leaderOf(cluster)).server;
    await host.sh('mkdir -p /var/log/journal; journalctl --flush');
    await whileUserWorks(cluster, async () => {
      await host.shutDown();
      await host.boot();
      await cluster.redundant();
    });
    assert.doesNotMatch(await host.sh('journalctl --output=cat _PID=1'), /regent-\S+ (State|Stopping) .*timed out/);
    await assertUsesKernel(cluster);
  },

  async 'verify still passes, and the first file is unchanged'(cluster) {
    await cluster.verify();
    await using client = await cluster.client();
    assert.equal(await client.read('kept.txt'), 'from the first deploy');
  },

  async 'undeploy leaves no cgroup and no WireGuard device'(cluster) {
    await cluster.run('undeploy', '--yes');
    for (const { host } of cluster.site.servers)
      assert.equal(await host.sh(`find /sys/fs/cgroup -ignore_readdir_race -name 'regent-*'; ip link show type wireguard`), '');
  },
};
