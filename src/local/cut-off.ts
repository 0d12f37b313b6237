/** Takes the network away from a part of the rig, until it is given back. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { MachineError } from '../domain/errors.ts';
import type { RigDescription } from './description.ts';

/** What does not get through any more, in the words of iptables(8). */
export interface Cut {
  /** On which agent. */
  readonly agent: string;
  readonly incoming: readonly string[];
  readonly outgoing: readonly string[];
}

/**
 * A black hole for large packets (RFC 2923, 2.1): what containers of the agent send, and is longer, vanishes without a word to the sender.
 */
export interface BlackHole {
  readonly agent: string;
  /** The largest IP packet that gets through, in bytes. */
  readonly largest: number;
}

/** All that leaves or reaches the agent's machine. */
export const wholeMachine = (agent: string): Cut => ({ agent, incoming: ['-i eth0'], outgoing: ['-o eth0'] });

/**
 * Resolves when it is cut off, with what takes that back. The rules go with this process, however it ends: they are taken away as soon as
 * the other end of their pipe is closed.
 */
export async function cutOff(rig: Pick<RigDescription, 'agents'>, cut: Cut | BlackHole): Promise<() => Promise<void>> {
  const { agent } = cut;
  const netns = rig.agents.find(({ name }) => name === agent)?.netns;
  if (netns === undefined) throw new MachineError(`the agent ${agent} is not part of this cluster`);
  const { begin, end } = 'largest' in cut ? blackHole(cut) : rulesOf(cut);
  const script = `trap : INT TERM HUP; ${begin}; echo cut; cat >/dev/null; ${end}`;
  const holder = spawn('nsenter', [`--net=${netns}`, 'sh', '-c', script], { stdio: ['pipe', 'pipe', 'inherit'] });
  await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
  if (holder.exitCode !== null) throw new MachineError(`the network of ${agent} could not be cut off`);
  return async () => {
    const ended = once(holder, 'exit');
    holder.stdin.end();
    await ended;
  };
}

/** Shell commands in the agent's network namespace. */
interface Commands {
  readonly begin: string;
  readonly end: string;
}

function rulesOf({ incoming, outgoing }: Cut): Commands {
  const rules = [...incoming.map((rule) => `-t raw # PREROUTING ${rule}`), ...outgoing.map((rule) => `-t mangle # POSTROUTING ${rule}`)];
  const each = (action: '-I' | '-D'): string => rules.map((rule) => `iptables -w ${rule.replace('#', action)} -j DROP`).join('; ');
  return { begin: each('-I'), end: each('-D') };
}

/** The agent's own programs know their routes, and send smaller packets; those of containers would have to be told. */
function blackHole({ largest }: BlackHole): Commands {
  const silence = (action: '-I' | '-D'): string => `iptables -w ${action} OUTPUT -p icmp --icmp-type fragmentation-needed -j DROP`;
  const routes = (mtu: string): string =>
    `ip route show dev eth0 | sed 's/ mtu lock [0-9]*//' | while read -r route; do ip route change $route dev eth0 ${mtu}; done`;
  return { begin: `${silence('-I')}; ${routes(`mtu lock ${largest}`)}`, end: `${routes('')}; ${silence('-D')}` };
}
