/** Repair, boot and shutdown after the checkout and its cache have been deleted. The last test purges the cluster. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { shellQuote } from '../../src/util/shell.ts';
import { until } from '../patience.ts';
import { tasksOf, type HostedCluster } from './hosted-cluster.ts';
import { thisCheckout } from './test-host.ts';

export function withoutCheckoutTests(get: () => HostedCluster): void {
  const journal = (): Promise<string> => get().host.sh(`journalctl --unit regent-${get().name}`);
  const savedKey = (): Promise<string> => get().inContainer(1, 'etcdctl get --print-value-only boot/key');

  test('keeps running when its systemd unit is installed and removed', async () => {
    const cluster = get();
    const before = await cluster.status();
    assert.match(await cluster.run('service', 'install', '--json'), /"enabled":true,"state":"active"/);
    await cluster.run('service', 'uninstall');
    assert.equal((await cluster.attempt('service', 'status')).exitCode, 1);
    await cluster.run('service', 'install');
    assert.deepEqual((await cluster.status()).processes, before.processes);
  });

  test('restarts its services and replaces a killed leader after the checkout is deleted', async () => {
    const cluster = get();
    const { host, name } = cluster;
    await host.sh(`rm -r ${shellQuote(thisCheckout)}`);
    cluster.launcher = `/var/lib/regent/${name}/current/regent`;
    const { containers, leader } = await cluster.status();
    await host.sh(`sv kill /run/regent/${name}/service/{daemon,gateway,upkeep,felix-*,mesos-agent-*}`);
    await cluster.run('docker', 'kill', containers.find(({ taskId }) => taskId === leader)?.containerId ?? '');
    const isRepaired = async (): Promise<boolean> => {
      const status = await cluster.status().catch(() => null);
      return status?.whole === true && !tasksOf(status).includes(leader ?? '');
    };
    await until('the leader is replaced', isRepaired, 90_000, 1_000);
    const inspector = (await cluster.run('inspect')).trim();
    assert.match(await host.sh(`curl --fail --silent --location --cookie '' ${shellQuote(inspector)}`), /<script/);
  });

  test('saves its newest etcd keys at shutdown, and returns at boot with no command typed', async () => {
    const cluster = get();
    await cluster.inContainer(1, 'echo before shutdown > /shared/notebooks/boot.txt; etcdctl put boot/key newest');
    await cluster.host.shutDown();
    await cluster.host.boot();
    assert.equal(await cluster.download('boot.txt').catch(journal), 'before shutdown\n');
    assert.equal(await savedKey(), 'newest\n', await journal());
    assert.doesNotMatch(await journal(), /token=/);
  });

  test('returns after a power cut after which Docker no longer finds its image', async () => {
    const cluster = get();
    await cluster.inContainer(1, 'echo before the power cut > /shared/notebooks/boot.txt');
    await cluster.host.powerOff();
    rmSync(cluster.host.path(`/var/lib/regent/${cluster.name}/docker/image/overlay2/repositories.json`));
    await cluster.host.boot();
    assert.equal(await cluster.download('boot.txt').catch(journal), 'before the power cut\n');
    assert.equal(await savedKey(), 'newest\n');
  });

  test('stops its unit with down, and leaves no unit and no versioned copy after a purge', async () => {
    const cluster = get();
    assert.match(await cluster.run('down'), /starts again at the next boot/);
    assert.match(await cluster.run('service', 'status', '--json'), /"enabled":true,"state":"inactive"/);
    await cluster.run('down', '--purge');
    const leftovers =
      'find /etc/systemd/system /var/lib /var/log /run -maxdepth 2 -name "regent*"; systemctl --all --no-legend list-units "regent*"';
    assert.equal(await cluster.host.sh(leftovers), '');
  });
}
