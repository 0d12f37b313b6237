/** Sets up the veth pair between a container and its agent as Calico does: a /32 address, a virtual gateway and proxy ARP. */
import { existsSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { CniFailure, failureCode } from '../../../protocols/cni/call.ts';
import { attempt } from '../../../util/attempt.ts';
import { tryCommand } from '../../../util/process.ts';

/** Every container's gateway; the agent answers ARP for it (Calico documentation, "Why can't I see the 169.254.1.1 address"). */
const gateway = '169.254.1.1';
const hostMac = 'ee:ee:ee:ee:ee:ee';
const commandTimeoutMs = 5_000;
/** A namespace inherits the host's `arp_ignore`. With 2, a /32 address answers no ARP request. */
const answerArp = 'for scope in all default; do echo 0 >/proc/sys/net/ipv4/conf/$scope/arp_ignore; done';

async function run(program: string, args: readonly string[], input?: string): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(program, args, { input, timeoutMs: commandTimeoutMs, env: process.env });
  if (exitCode === 0) return stdout;
  throw new CniFailure(failureCode.other, `${program} ${args.join(' ')}: ${stderr.trim() || `exit status ${exitCode}`}`);
}

const batch = (lines: readonly string[]): string => `${lines.join('\n')}\n`;
const macOf = (output: string): string => /link\/ether ([0-9a-f:]{17})/.exec(output)?.[1] ?? '';

/** Checks this process's network namespace, and reads /proc to avoid spawning `ip`. */
const linkExists = (link: string): boolean =>
  readFileSync('/proc/self/net/dev', 'utf8')
    .split('\n')
    .some((line) => line.trim().startsWith(`${link}:`));

/** Creates and configures the veth pair. Returns the MAC address of the container's end. */
export async function attach(netns: string, hostLink: string, link: string, address: string, mtu: number): Promise<string> {
  if (!existsSync(netns)) throw new CniFailure(failureCode.other, `failed to Statfs "${netns}": no such file or directory`);
  // An interrupted call may have left a pair with this name behind.
  await detach(hostLink);
  // iproute2 looks the process up in /proc, whose id for it can differ from `process.pid` in a PID namespace.
  const hostPid = readlinkSync('/proc/self');
  const output = await run(
    'nsenter',
    [`--net=${netns}`, 'sh', '-c', `${answerArp}; exec ip -batch -`],
    batch([
      `link add ${link} mtu ${mtu} type veth peer name ${hostLink} mtu ${mtu} address ${hostMac} netns ${hostPid}`,
      'link set lo up',
      `addr add ${address}/32 dev ${link}`,
      `link set ${link} up`,
      `route replace ${gateway} dev ${link} scope link`,
      `route replace default via ${gateway} dev ${link}`,
      `link show dev ${link}`,
    ]),
  );
  // Best effort: this kernel may not have the sysctl.
  const setSysctl = (name: string, value: string): unknown => attempt(() => writeFileSync(`/proc/sys/net/ipv4/${name}`, value));
  setSysctl(`conf/${hostLink}/proxy_arp`, '1');
  setSysctl(`conf/${hostLink}/forwarding`, '1');
  setSysctl(`conf/${hostLink}/rp_filter`, '1');
  setSysctl(`neigh/${hostLink}/proxy_delay`, '0');
  // The new link takes over a stale route to its address, whereas Calico's plugin fails.
  await run('ip', ['-batch', '-'], batch([`link set ${hostLink} up`, `route replace ${address}/32 dev ${hostLink} scope link`]));
  return macOf(output);
}

/** Returns the MAC address of the container's end of an existing pair, or `null` if either end is missing. */
export async function wiredMac(netns: string, hostLink: string, link: string): Promise<string | null> {
  if (!existsSync(netns) || !linkExists(hostLink)) return null;
  const output = await run('nsenter', [`--net=${netns}`, 'ip', 'link', 'show', 'dev', link]).catch(() => '');
  return macOf(output) || null;
}

/** Deletes the host's end of the pair, which also deletes its peer. A missing link is not an error. */
export async function detach(hostLink: string): Promise<void> {
  if (!linkExists(hostLink)) return;
  await run('ip', ['link', 'delete', hostLink]).catch((error: unknown) => {
    // The link may have disappeared meanwhile, together with its container's namespace.
    if (linkExists(hostLink)) throw error;
  });
}
