/** Checks a deployment on servers that have more network configuration than Regent's. */
import assert from 'node:assert/strict';
import { until } from '../../support/deadline.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { routerAddress, siteAddress } from './site/network.ts';
import type { Server } from './site/site.ts';

/** Applies a hardened image's setting, as an update of procps or systemd does. Needs a site of control hosts: Calico admits no other. */
export async function checkSysctlReload(cluster: DeployedCluster): Promise<void> {
  const { containers } = await cluster.healthy();
  const { servers } = cluster.site;
  await Promise.all(servers.map(({ host }) => host.sh('echo net.ipv4.ip_forward=0 | sysctl --load=-')));
  try {
    for (const { name, host } of servers) {
      const connect = containers.map(({ address }) => `: >/dev/tcp/${address}/22`).join(' && ');
      const reaches = async (): Promise<boolean> => (await host.run(['timeout', '5', 'bash', '--norc', '-c', connect])).exitCode === 0;
      await until(`${name} reaches every container`, reaches, 30_000);
    }
  } finally {
    await Promise.all(servers.map(({ host }) => host.sh('sysctl --write net.ipv4.ip_forward=1')));
  }
}

/** The addresses are added after the deploy, so only the hosts themselves know them. */
export async function checkOtherAddressesAreClosed(cluster: DeployedCluster, client: JupyterClient): Promise<void> {
  const { servers } = cluster.site;
  const addressesOf = ({ number }: Server): readonly string[] => [siteAddress(20 + number), `2001:db8::${number}`];
  const change = (verb: string): Promise<unknown> =>
    Promise.all(
      servers.map((server) => server.host.sh(`for a in ${addressesOf(server).join(' ')}; do ip address ${verb} $a dev eth0; done`)),
    );
  const notBlocked = async (addresses: readonly string[]): Promise<string> =>
    client.runCell(`import os, urllib.request
os.environ["no_proxy"] = ""
urllib.request.install_opener(urllib.request.build_opener(urllib.request.ProxyHandler({"http": "http://127.0.0.1:3128"})))
for address in ${JSON.stringify(addresses)}:
    try: urllib.request.urlopen(f"http://[{address}]:9" if ":" in address else f"http://{address}:9", timeout=30)
    except OSError as error:
        if "host or cluster address" not in str(error): print(address, "ECONNREFUSED" in str(error), end=";")`);
  await change('add');
  try {
    await cluster.run('apply', '--egress', 'internet');
    // The router is no host, so the proxy connects to it. A reply of a slow host counts a minute later.
    const addresses = [...servers.flatMap(addressesOf), routerAddress];
    let open = '';
    const isClosed = async (): Promise<boolean> => (open = await notBlocked(addresses)) === `${routerAddress} True;`;
    await until("the hosts' addresses are closed", isClosed, 90_000, 2_000).catch(() => assert.fail(`not blocked: ${open}`));
  } finally {
    await change('delete');
    await cluster.run('apply', '--egress', 'none');
  }
}
