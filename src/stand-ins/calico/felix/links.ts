/** Lists, watches and configures the agent's network interfaces. */
import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { command } from './command.ts';
import type { Log } from './log.ts';

export interface Link {
  readonly name: string;
  readonly index: number;
  readonly isUp: boolean;
  /** IPv4 addresses. */
  readonly addresses: readonly string[];
}

export async function readLinks(): Promise<readonly Link[]> {
  return parseLinks(await command('ip', ['-json', 'address', 'show']));
}

/** Parses the output of `ip -json address show`. */
export function parseLinks(json: string): readonly Link[] {
  const entries = JSON.parse(json) as readonly {
    ifname?: string;
    ifindex?: number;
    flags?: readonly string[];
    addr_info?: readonly { family?: string; local?: string }[];
  }[];
  return entries.flatMap(({ ifname: name, ifindex: index, flags = [], addr_info: assigned = [] }) => {
    if (name === undefined || index === undefined) return [];
    const addresses = assigned.flatMap(({ family, local }) => (family === 'inet' && local !== undefined ? [local] : []));
    // A veth has no carrier until its peer is up.
    return { name, index, isUp: flags.includes('UP') && flags.includes('LOWER_UP'), addresses };
  });
}

const restartDelayMs = 1_000;

/** Calls `onChange` whenever the kernel reports a change of a link or an address. It does not poll. */
export function watchLinks(log: Log, onChange: () => void): { stop(): void } {
  let child: ChildProcess | undefined;
  let isStopped = false;
  const start = (wrapped: boolean): void => {
    const monitor = ['ip', '-oneline', 'monitor', 'link', 'address'];
    // setpriv makes the monitor die with this process, even after a SIGKILL.
    const [program = '', ...args] = wrapped ? ['setpriv', '--pdeathsig', 'KILL', ...monitor] : monitor;
    let hasSpawned = true;
    child = spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout?.on('data', onChange);
    child.on('error', () => {
      hasSpawned = false;
    });
    child.on('close', () => {
      if (isStopped) return;
      if (hasSpawned) log('warning', 'the link monitor exited, restarting it');
      setTimeout(
        () => {
          if (isStopped) return;
          start(wrapped && hasSpawned);
          onChange();
        },
        hasSpawned ? restartDelayMs : 0,
      );
    });
  };
  start(true);
  return {
    stop() {
      isStopped = true;
      child?.kill('SIGKILL');
    },
  };
}

/** Writes a sysctl under /proc/sys/net. Returns whether that succeeded. */
export function writeSysctl(path: string, value: string): boolean {
  return attempt(() => writeFileSync(`/proc/sys/net/${path}`, value)) !== null;
}

export function readSysctl(path: string): string | undefined {
  return tryRead(`/proc/sys/net/${path}`)?.trim();
}

/** Sets the sysctls that make the agent a workload's gateway. Returns whether all IPv4 settings succeeded. */
export function configureWorkloadLink(name: string): boolean {
  // Ignore router advertisements from workloads. This may fail, because a kernel without IPv6 lacks the sysctl.
  writeSysctl(`ipv6/conf/${name}/accept_ra`, '0');
  return [
    writeSysctl(`ipv4/conf/${name}/route_localnet`, '1'),
    writeSysctl(`ipv4/neigh/${name}/proxy_delay`, '0'),
    // No interface has the gateway address 169.254.1.1, so the agent answers the workload's ARP requests by proxy.
    writeSysctl(`ipv4/conf/${name}/proxy_arp`, '1'),
    writeSysctl(`ipv4/conf/${name}/forwarding`, '1'),
    // Keep the default, because the ruleset drops spoofed sources.
    writeSysctl(`ipv4/conf/${name}/rp_filter`, readSysctl('ipv4/conf/default/rp_filter') ?? '0'),
  ].every(Boolean);
}
