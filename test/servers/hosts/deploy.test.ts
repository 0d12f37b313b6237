// @tags engines
/** Three servers, from bare to undeployed. The tests share one site and run in order. */
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { packBuild } from './calico-release.ts';
import { checkKillLeader, checkSwitchover } from './failover-checks.ts';
import { checkPowerCut, checkTotalPowerCut, checkUndeploy, readConfiguration } from './lifecycle-checks.ts';
import { checkOtherAddressesAreClosed, checkSysctlReload } from './network-checks.ts';
import { isFullRun } from '../../support/extent.ts';
import { runSuggestions } from '../../support/suggestions.ts';
import { slow } from '../../support/tags.ts';
import { checkOperatorCommands, checkReport } from './operator-checks.ts';
import { checkSecurity } from './security-checks.ts';
import { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { floatingAddress, Site } from './site/site.ts';
import { describeExperience, User } from './site/user.ts';
import { checkShareUnderFaults, shareFaults, type ShareFault } from './share-faults.ts';
import { checkCellUsesShare, checkFullDisk, checkFullStore, checkReplicasAreRefilled } from './storage-checks.ts';

let site: Site;
let cluster: DeployedCluster;
let client: JupyterClient;
let user: User;
let bare: readonly string[];
const cleanup = new AsyncDisposableStack();
/** In pino's numbering. */
const warningLevel = 40;

before(async () => {
  site = cleanup.adopt(await Site.start(), (started) => started.destroy());
  cluster = new DeployedCluster(site);
  cluster.configure({ 'storage-size': '4G' });
  const calico = process.env['REGENT_TEST_CALICO'];
  const release = calico === undefined ? null : packBuild(calico, site.workstation.software);
  if (release !== null) cluster.configure({ 'calico-package': release });
  bare = await readConfiguration(site);
});
after(() => cleanup.disposeAsync());

/** Fails at once if nothing was deployed, and prints the journals after a failure. */
function deployedTest(name: string, body: (t: TestContext) => Promise<void>): void {
  test(name, async (t) => {
    assert.notEqual(cluster.url, '', 'deploy has failed');
    await cluster.withJournals(body(t));
  });
}

async function assertRefused(...reasons: readonly RegExp[]): Promise<void> {
  const { exitCode, stderr } = await cluster.attempt('deploy', '--yes');
  assert.notEqual(exitCode, 0);
  for (const reason of reasons) assert.match(stderr, reason);
}

test('deploy reports an unreachable host, duplicate addresses, a taken port and clock skew, and changes no host', async () => {
  const files = String.raw`find /etc /opt /usr/local /var/lib /root /home ! -type d ! -name '.sudo*' -printf '%p %T@\n' -o -type d -print`;
  const listFiles = async (): Promise<readonly string[]> => (await site.onAll(`${files} | sort`)).join('').split('\n');
  const original = await listFiles();
  const hosts = site.servers.map(({ address }) => address);
  const last = site.server(3);
  try {
    await last.host.sh('systemctl stop ssh');
    await assertRefused(/192\.0\.2\.13.*refused/);
    await last.host.sh('systemctl start ssh');

    cluster.configure({ hosts: hosts.with(2, site.server(1).name) });
    await assertRefused(/host1.*192\.0\.2\.11|192\.0\.2\.11.*host1/);

    cluster.configure({ hosts, 'floating-address': site.server(2).address });
    // Test hosts share the kernel's clock.
    await last.host.sh('mount -t tmpfs tmpfs /usr/local/sbin; cd /usr/local/sbin; cat >date; chmod +x date', {
      input: '#!/bin/sh\nexec /bin/date --date=+1hour "$@"\n',
    });
    await last.host.sh('systemd-run --unit=web --service-type=forking busybox httpd -p 443 -h /srv');
    await assertRefused(
      /192\.0\.2\.12: the floating address/,
      /192\.0\.2\.13: TCP port 443.*https-port/s,
      /192\.0\.2\.13: clock skew.*timedatectl/s,
    );
  } finally {
    cluster.configure({ hosts, 'floating-address': floatingAddress });
    await last.host.run(['sh', '-c', 'systemctl start ssh; systemctl stop web; umount /usr/local/sbin']);
  }
  assert.deepEqual(await listFiles(), original);
  assert.deepEqual(await readConfiguration(site), bare);
});

test('deploy takes bare servers to a URL at which a cell runs, and C1 to C9 hold', async () => {
  const { url } = await cluster.withJournals(cluster.deploy());
  client = cleanup.use(await cluster.client());
  user = new User(site, client);
  assert.equal(new URL(url).origin, `https://${floatingAddress}`);
  await client.assertCellRuns();
  await cluster.withJournals(cluster.verify());
});

deployedTest('the daemons of a healthy deployment have logged no warning', async () => {
  const lines = await cluster.daemonLogs();
  assert.ok(lines.some(({ code }) => code === 'policy.enforced'));
  // The hosts share this machine's CPUs, so those warnings are true.
  const warnings = lines.filter(({ level, code }) => level >= warningLevel && code !== 'container.starved' && code !== 'host.overloaded');
  assert.deepEqual(warnings, []);
});

deployedTest('a second deploy, from a new workstation, changes and restarts nothing', async () => {
  await cluster.healthy();
  const original = { url: cluster.url, instances: await cluster.instances() };
  assert.match(original.instances.join('\n'), /host3 .*daemon\.service/);
  site.workstation.wipe();
  const { url, changes, restarted } = await cluster.deploy();
  assert.deepEqual({ url, changes, restarted, instances: await cluster.instances() }, { ...original, changes: [], restarted: [] });
});

deployedTest('operator commands work from the workstation', () => checkOperatorCommands(cluster));

deployedTest('the report names an unreachable host, and has no secret', () => checkReport(cluster));

test('every suggested command works on servers', slow, () =>
  runSuggestions({
    mode: 'deploy',
    selection: { config: cluster.configFile },
    agent: site.server(1).name,
    run: (args) => site.workstation.run([cluster.launcher, ...args], { timeoutMs: 240_000 }),
  }),
);

deployedTest('only members reach the services, and nothing crosses the network in clear text', () => checkSecurity(cluster));

deployedTest('containers stay reachable when sysctl files disable forwarding', () => checkSysctlReload(cluster));

deployedTest('egress: internet reaches no address of any host', () => checkOtherAddressesAreClosed(cluster, client));

deployedTest('a cell uses WAL, shared mappings, appends and contended locks on the share', () => checkCellUsesShare(client));

deployedTest('switchover moves Jupyter to the named container, without a failed request', async (t) => {
  const experience = await user.worksDuring(() => checkSwitchover(cluster));
  t.diagnostic(describeExperience(experience));
  assert.deepEqual(experience.failures, []);
});

deployedTest('chaos kill-leader needs a confirmation, and then loses no save', async (t) => {
  t.diagnostic(describeExperience(await user.worksDuring(() => checkKillLeader(cluster))));
});

deployedTest('a power cut of the host with every leading role loses no save, and the host rejoins when it boots', (t) =>
  checkPowerCut(cluster, client, user, t),
);

deployedTest('a power cut of all hosts loses no etcd key', () => checkTotalPowerCut(cluster));

deployedTest('all hosts write in one folder during each kind of fault, and no result is wrong', async (t) => {
  await checkShareUnderFaults(cluster, Object.keys(shareFaults) as ShareFault[], t, isFullRun ? 350 : 0);
  await cluster.redundant();
});

test('a full store fails saves until files are deleted, or it grows', slow, (t) =>
  cluster.withJournals(checkFullStore(cluster, client, t)),
);

test('an emptied replica and a replaced host get every file', slow, () =>
  cluster.withJournals(
    checkReplicasAreRefilled(cluster, client, async () => {
      bare = [...bare.slice(0, 2), ...(await readConfiguration(site)).slice(2)];
    }),
  ),
);

test('Jupyter leaves a host with a full disk, and the host can be drained', slow, (t) => cluster.withJournals(checkFullDisk(cluster, t)));

deployedTest('undeploy removes services, files and network settings, and keeps the data on every host', () => checkUndeploy(cluster, bare));
