/** Injects network faults into an agent of a local cluster. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { MachineError } from '../../../domain/errors.ts';
import type { LocalCluster } from '../description.ts';
import type { BlackHole, Cut } from '../../../operations/verify/chaos/cluster.ts';

/**
 * Injects the fault, and resolves to a function that removes it. A child process removes the rules when its stdin closes, so they also
 * disappear if this process is killed.
 */
export async function injectNetworkFault(cluster: Pick<LocalCluster, 'agents'>, cut: Cut | BlackHole): Promise<() => Promise<void>> {
  const { agent } = cut;
  const netns = cluster.agents.find(({ name }) => name === agent)?.netns;
  if (netns === undefined) throw new MachineError(`the agent ${agent} is not part of this cluster`);
  const { begin, end } = 'largest' in cut ? blackHole(cut) : rulesOf(cut);
  const script = `trap : INT TERM HUP; ${begin}; echo cut; cat >/dev/null; ${end}`;
  const holder = spawn('nsenter', [`--net=${netns}`, 'sh', '-c', script], { stdio: ['pipe', 'pipe', 'inherit'] });
  await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
  if (holder.exitCode !== null) throw new MachineError(`the network of ${agent} could not be cut off`);
  return async () => {
    const exited = once(holder, 'exit');
    holder.stdin.end();
    await exited;
  };
}

/** Shell commands that inject and remove a fault. They run in the agent's network namespace. */
interface Commands {
  readonly begin: string;
  readonly end: string;
}

function rulesOf({ incoming, outgoing }: Cut): Commands {
  const rules = [...incoming.map((rule) => `-t raw # PREROUTING ${rule}`), ...outgoing.map((rule) => `-t mangle # POSTROUTING ${rule}`)];
  const each = (action: '-I' | '-D'): string => rules.map((rule) => `iptables -w ${rule.replace('#', action)} -j DROP`).join('; ');
  return { begin: each('-I'), end: each('-D') };
}

/** The agent's own programs see the lower route MTU and send smaller packets. Containers would need the ICMP error, which is dropped. */
function blackHole({ largest }: BlackHole): Commands {
  const dropIcmp = (action: '-I' | '-D'): string => `iptables -w ${action} OUTPUT -p icmp --icmp-type fragmentation-needed -j DROP`;
  const routes = (mtu: string): string =>
    `ip route show dev eth0 | sed 's/ mtu lock [0-9]*//' | while read -r route; do ip route change $route dev eth0 ${mtu}; done`;
  return { begin: `${dropIcmp('-I')}; ${routes(`mtu lock ${largest}`)}`, end: `${routes('')}; ${dropIcmp('-D')}` };
}
