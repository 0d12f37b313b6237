/**
 * One nftables table that admits only members to the cluster's networks. It affects none of the host's other services, provided that the
 * site does not use those networks.
 */
import { join } from 'node:path';
import { mesosAgentPort } from '../../../host/mesos.ts';
import { controlHosts, type Host } from '../deployment.ts';
import type { Part, Placement } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { routerId } from './floating-address/keepalived.ts';
import { forwardingMarker, forwardingUnit, restoreForwarding, wasForwardingOff } from './forwarding.ts';
import { createGatewayAccount, gatewayAccount, removeGatewayAccount } from './gateway-account.ts';
import { meshDevice, routesPool } from './mesh.ts';
import { script } from './support.ts';
import { succeeds } from '../../../util/attempt.ts';
import { isMarked } from '../../../adapters/egress/router/site.ts';

const vrrpProtocol = 112;
const vxlan = { device: '"vxlan.calico"', port: 4789, id: 4096 };
const containerLinks = '"cali*"';

/**
 * Keeps a host on which Regent enabled forwarding from routing between its networks. The rules run after source NAT, because a NAT rule
 * shows that the site wants the traffic, as with a container engine or a VPN. survey.sh looks for the last rule.
 */
const noRouting: readonly string[] = [
  'ct state established,related accept',
  'ct status snat,dnat accept',
  // The links of every cluster on this host. Each has filtered them in its own table.
  ...['"regent-wg*"', vxlan.device, containerLinks].map((links) => `iifname ${links} accept`),
  // In this hook, a bridged packet has no input link. A packet that the host's own tunnel sends has one.
  'meta nfproto ipv4 meta iif != 0 fib saddr type != local drop',
];

const tableOf = (cluster: string): string => `regent-${cluster}`;
const addressesOf = (hosts: readonly Host[]): string => `{ ${hosts.map(({ address }) => address).join(', ')} }`;

function chain(hook: string, priority: string, rules: readonly (string | false)[]): string {
  const lines = [`type filter hook ${hook} priority ${priority}; policy accept;`, ...rules.filter((rule) => rule !== false)];
  return `  chain ${hook} {\n${lines.map((line) => `    ${line}\n`).join('')}  }\n`;
}

/** The nft script that replaces the table in one transaction. */
function firewallRules({ deployment, host }: Placement, enablesForwarding: boolean): string {
  const { name, pool, meshNetwork, floatingAddress, ports } = deployment;
  const hasPool = routesPool(deployment);
  const networks = hasPool ? `{ ${meshNetwork}, ${pool} }` : meshNetwork;
  const device = `"${meshDevice(name)}"`;
  const hasVxlan = hasPool && deployment.values['calico-encapsulation'] === 'vxlan';
  const tunnels = hasVxlan ? `${device}, ${vxlan.device}` : device;
  const gateway = `meta skuid "${gatewayAccount(name)}"`;
  const fromContainer = `iifname ${containerLinks} ip saddr ${hasPool ? host.pool : pool}`;
  const foreignVrrp = `ip saddr != ${addressesOf(controlHosts(deployment))} ip daddr ${host.address} ip protocol ${vrrpProtocol}`;
  const chains = [
    chain('prerouting', 'mangle', [
      'iifname "lo" accept',
      `iifname { ${tunnels} } ct state established,related accept`,
      `iifname ${device} ip saddr ${meshNetwork} ip daddr ${networks} accept`,
      hasPool && `iifname { ${tunnels} } ip daddr ${pool} accept`,
      `${fromContainer} ct state established,related accept`,
      `${fromContainer} ip daddr ${pool} accept`,
      // A real Mesos runs its executors in the container's network.
      deployment.mesos.kind !== 'embedded' && `${fromContainer} fib daddr type local tcp dport ${mesosAgentPort} accept`,
      deployment.egressMode === 'routed' && `${fromContainer} ip daddr != ${networks} ${isMarked} accept`,
      // Reject a container's other outbound connections, so that they fail at once. A site's own Calico may allow them.
      hasPool && `${fromContainer} ip daddr != ${networks} tcp flags & (syn | ack) == syn reject with tcp reset`,
      hasPool && `${fromContainer} ip daddr != ${networks} meta l4proto != tcp reject`,
      `ip saddr ${networks} drop`,
      `ip daddr ${networks} drop`,
    ]),
    chain('input', 'filter', [
      `udp dport ${ports.mesh} ip saddr ${addressesOf(deployment.hosts)} accept`,
      `udp dport ${ports.mesh} drop`,
      hasVxlan && `udp dport ${vxlan.port} @th,96,24 ${vxlan.id} iifname != ${device} drop`,
      // The second byte is the router id. Other VRRP instances are left alone.
      floatingAddress !== null && `${foreignVrrp} @th,8,8 ${routerId(floatingAddress)} drop`,
    ]),
    chain('output', 'filter', [
      'ct state established,related accept',
      `${gateway} ip daddr ${meshNetwork} tcp dport 2379 accept`,
      `${gateway} ip daddr ${pool} accept`,
      hasVxlan && `${gateway} ip daddr ${meshNetwork} udp dport ${vxlan.port} accept`,
      `ip daddr ${networks} meta skuid != 0 reject`,
    ]),
    chain('postrouting', 'srcnat + 1', [
      // Without the mesh device, these packets would follow the default route unencrypted.
      `ip daddr ${networks} oifname != { "lo", ${tunnels} } oifname != ${containerLinks} drop`,
      ...(enablesForwarding ? noRouting : []),
    ]),
  ];
  const table = `table inet ${tableOf(name)}`;
  return `add ${table}\ndelete ${table}\n${table} {\n${chains.join('')}}\n`;
}

export const firewall: Part = {
  name: 'firewall',
  runsOn: () => true,
  needs: () => ({ packages: [{ name: 'nftables', provides: 'nft' }] }),

  resources(context) {
    const { name } = context.deployment;
    const rules = join(context.paths.config, 'firewall.nft');
    const enablesForwarding = routesPool(context.deployment) && wasForwardingOff(context.paths);
    const load = commandLine(['nft', '--file', rules]);
    const text = serviceFile({
      description: `Firewall of ${name}`,
      program: { command: script(context.paths, 'keep-firewall', tableOf(name), rules) },
      unit: { After: 'nftables.service' },
      service: { ExecStartPre: load, ExecReload: load },
    });
    return {
      files: [
        { path: rules, content: firewallRules(context, enablesForwarding) },
        ...(enablesForwarding ? [{ path: forwardingMarker(context.paths), content: '' }] : []),
      ],
      units: [
        { name: unitName(name, 'firewall'), text, reloadOn: [rules] },
        ...(routesPool(context.deployment) ? [forwardingUnit(context)] : []),
      ],
    };
  },

  // The account must exist first, because the rules name it.
  prepare: createGatewayAccount,

  async remove(context) {
    restoreForwarding(context.paths);
    await succeeds(context.run('nft', ['delete', 'table', 'inet', tableOf(context.deployment.name)]));
    await removeGatewayAccount(context);
  },
};
