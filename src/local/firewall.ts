/**
 * A firewall of the machine that drops what the rig's programs say to each other over its bridge. Whether one does is tried, because
 * no list of rules tells for sure. What suffices is put in front of its chains, for the rig's bridge and the ports of its control
 * plane only, and noted in the journal, so that `down` takes it away; where that does not help, the chains are named.
 */
import { connect, createServer } from 'node:net';
import { basename } from 'node:path';
import { MachineError } from '../domain/errors.ts';
import { command, tryCommand } from './command.ts';
import type { RigDescription } from './description.ts';
import type { Journal } from './journal.ts';

export interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook: string;
}

type Expression = Readonly<Record<string, unknown>>;
interface Listed {
  readonly chain?: { family: string; table: string; name: string; hook?: string; policy?: string };
  readonly rule?: { family: string; table: string; chain: string; handle: number; comment?: string; expr: readonly Expression[] };
}

const etcdPort = 2379;
/** Longer than any answer takes, short enough for a person at the terminal. */
const probeMs = 1_500;
/** What the tables of rigs begin with: what drops there drops nothing that a rig says to itself. */
const ownTables = 'regent-';
/** A hook that packets over a bridge come through, also where nothing can be put in front of it. */
const hooks = ['ingress', 'prerouting', 'input', 'forward'];
const families = ['ip', 'inet', 'bridge', 'netdev'];

/** @param json what `nft -j list ruleset` prints; the chains at one of the hooks that drop or reject something, first their own rules' */
export function closingChains(json: string): readonly Chain[] {
  const listed = (JSON.parse(json) as { nftables: readonly Listed[] }).nftables;
  const rules = listed.flatMap(({ rule }) => rule ?? []);
  const closes = (family: string, table: string, chain: string, seen: ReadonlySet<string>): boolean =>
    !seen.has(chain) &&
    rules
      .filter((rule) => rule.family === family && rule.table === table && rule.chain === chain)
      .flatMap(({ expr }) => expr)
      .some((expression) => {
        const next = (expression['jump'] ?? expression['goto']) as { target: string } | undefined;
        return (
          'drop' in expression ||
          'reject' in expression ||
          (next !== undefined && closes(family, table, next.target, new Set([...seen, chain])))
        );
      });
  return listed
    .flatMap(({ chain }) => chain ?? [])
    .filter(({ family, table }) => families.includes(family) && !table.startsWith(ownTables))
    .filter(({ hook }) => hook !== undefined && hooks.includes(hook))
    .filter(({ family, table, name, policy }) => policy === 'drop' || closes(family, table, name, new Set()))
    .map(({ family, table, name, hook = '' }) => ({ family, table, name, hook }));
}

/** What lets the rig's packets through one chain, as arguments of iptables or as rules of nft; none where nothing of ours can. */
export function openingRules(
  rig: Pick<RigDescription, 'bridge' | 'hostAddress' | 'mesosMaster' | 'masters' | 'zookeeper'>,
  chain: Chain,
): readonly Opening[] {
  const { bridge, hostAddress } = rig;
  const masters = rig.masters.length === 0 ? [rig.mesosMaster] : rig.masters;
  const ports = [etcdPort, ...[...masters, ...rig.zookeeper].map((place) => Number(/:(\d+)$/.exec(place)?.[1]))];
  const isOfIptables = chain.family === 'ip' && chain.table === 'filter' && chain.name === chain.hook.toUpperCase();
  if (chain.family === 'bridge')
    return chain.hook === 'input' || chain.hook === 'forward' ? [{ by: 'nft', rule: ['meta', 'ibrname', quoted(bridge), 'accept'] }] : [];
  if (chain.hook === 'input')
    return isOfIptables
      ? [
          { by: 'iptables', rule: ['-i', bridge, '-m', 'conntrack', '--ctstate', 'RELATED,ESTABLISHED'] },
          { by: 'iptables', rule: ['-i', bridge, '-d', hostAddress, '-p', 'tcp', '-m', 'multiport', '--dports', ports.join(',')] },
        ]
      : [
          { by: 'nft', rule: ['iifname', quoted(bridge), 'ct', 'state', 'established,related', 'accept'] },
          { by: 'nft', rule: ['iifname', quoted(bridge), 'ip', 'daddr', hostAddress, 'tcp', 'dport', `{ ${ports.join(', ')} }`, 'accept'] },
        ];
  if (chain.hook === 'forward')
    return isOfIptables
      ? [{ by: 'iptables', rule: ['-i', bridge, '-o', bridge] }]
      : [{ by: 'nft', rule: ['iifname', quoted(bridge), 'oifname', quoted(bridge), 'accept'] }];
  return [];
}

export interface Opening {
  readonly by: 'iptables' | 'nft';
  readonly rule: readonly string[];
}

/**
 * Tries whether agents reach the machine and each other, and lets them where a firewall is in between.
 *
 * @param mayListen at the port of a part of the control plane that does not listen yet; a part that ended takes its port back at any moment
 * @returns the chains that rules were put in front of; empty where all was well
 * @throws {MachineError} naming the chains that drop, where that does not help
 */
export async function letThroughFirewall(rig: RigDescription, journal: Journal, mayListen = true): Promise<readonly string[]> {
  if (await arePassing(rig, mayListen)) return [];
  const { stdout, exitCode } = await tryCommand('nft', ['-j', 'list', 'ruleset']);
  const chains = exitCode === 0 ? closingChains(stdout) : [];
  const opened: string[] = [];
  for (const chain of chains) {
    const openings = openingRules(rig, chain);
    for (const opening of openings) await open(rig, chain, opening, journal);
    if (openings.length > 0) opened.push(nameOf(chain));
  }
  // Links that were made this moment may need another.
  for (let tries = 0; tries < 2; tries += 1) if (await arePassing(rig, mayListen)) return opened;
  const legacy = closesLegacy((await tryCommand('iptables-legacy-save', [])).stdout);
  const named = [...chains.map(nameOf), ...(legacy ? ['the tables of iptables-legacy'] : [])];
  // What keeps them apart is no firewall: whatever it is, the part that it is in the way of says so.
  if (named.length === 0) return [];
  const last = chains.at(-1);
  const remedy =
    last === undefined
      ? `iptables-legacy -I INPUT -i ${rig.bridge} -j ACCEPT; iptables-legacy -I FORWARD -i ${rig.bridge} -j ACCEPT`
      : `nft insert rule ${last.family} ${last.table} ${last.name} iifname ${rig.bridge} accept`;
  throw new MachineError(
    `a firewall on this machine drops the agents' traffic on the bridge ${rig.bridge}, in one of: ${named.join('; ')}`,
    { next: `Allow the bridge there, for example with: ${remedy}. Then run the same command again.` },
  );
}

/** @param saved what `iptables-legacy-save` prints; whether anything in it drops or rejects */
export function closesLegacy(saved: string): boolean {
  return saved.split('\n').some((line) => /^:(INPUT|FORWARD|PREROUTING) DROP |-j (DROP|REJECT)\b/.test(line));
}

/** Takes away the rules that carry a rig's comment. */
export async function removeNftRules({
  family,
  table,
  chain,
  comment,
}: {
  family: string;
  table: string;
  chain: string;
  comment: string;
}): Promise<void> {
  const { stdout, exitCode } = await tryCommand('nft', ['-j', '-a', 'list', 'chain', family, table, chain]);
  if (exitCode !== 0) return;
  for (const { rule } of (JSON.parse(stdout) as { nftables: readonly Listed[] }).nftables)
    if (rule?.comment === comment) await tryCommand('nft', ['delete', 'rule', family, table, chain, 'handle', String(rule.handle)]);
}

const quoted = (text: string): string => `"${text}"`;
const nameOf = ({ family, table, name, hook }: Chain): string => `table ${family} ${table}, chain ${name} (${hook})`;
export const commentOf = (name: string): string => `regent ${name}`;
/** Of a rig's own packet rules (packet-rules.ts). */
export const tableOf = (name: string): string => `${ownTables}${name}`;

async function open({ name }: RigDescription, chain: Chain, { by, rule }: Opening, journal: Journal): Promise<void> {
  const comment = commentOf(name);
  if (by === 'iptables') {
    const args = [chain.name, ...rule, '-m', 'comment', '--comment', comment, '-j', 'ACCEPT'];
    if ((await tryCommand('iptables', ['-w', '5', '-C', ...args])).exitCode === 0) return;
    journal.note({ kind: 'rule', args });
    await command('iptables', ['-w', '5', '-I', ...args]);
    return;
  }
  journal.note({ kind: 'nftRule', family: chain.family, table: chain.table, chain: chain.name, comment });
  await command('nft', ['insert', 'rule', chain.family, chain.table, chain.name, ...rule, 'comment', quoted(comment)]);
}

/** An agent must reach the control plane's port on the machine, and another agent: that one need not listen, it refuses. */
async function arePassing({ agents, hostAddress, masters }: RigDescription, mayListen: boolean): Promise<boolean> {
  // etcd writes a line for each connection without a certificate, and where the master is its user's, its port must stay free for it.
  const port = masters[0] === undefined ? etcdPort : Number(new URL(masters[0]).port);
  const [first, second] = agents;
  if (first === undefined) return true;
  const reachMachine = (isAnswer: RegExp): Promise<boolean> => reach(first.netns, hostAddress, port, isAnswer);
  const outcomes = await Promise.all([
    mayListen
      ? whileListening(hostAddress, port, () => reachMachine(/^$/))
      : answers(hostAddress, port).then((listens) => reachMachine(listens ? /^$/ : /^$|refused/)),
    ...(second === undefined ? [] : [reach(first.netns, second.address, 1, /^$|refused/)]),
  ]);
  return outcomes.every(Boolean);
}

/** The infra etcd may listen there already; where it does not, this listener answers in its place. */
function whileListening(address: string, port: number, work: () => Promise<boolean>): Promise<boolean> {
  return new Promise((resolve) => {
    const listener = createServer((socket) => void socket.on('error', () => undefined).end());
    const done = async (): Promise<void> => {
      resolve(await work().catch(() => false));
      listener.close();
    };
    listener.once('error', () => void done());
    listener.listen(port, address, () => void done());
  });
}

/** Whether a program listens there, as the machine itself sees it. */
function answers(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port, timeout: probeMs });
    const end = (does: boolean) => (): void => {
      socket.destroy();
      resolve(does);
    };
    socket.once('connect', end(true)).once('error', end(false)).once('timeout', end(false));
  });
}

async function reach(netns: string, address: string, port: number, isAnswer: RegExp): Promise<boolean> {
  const script = `exec 3<>/dev/tcp/${address}/${port}`;
  const { stderr, exitCode } = await tryCommand('nsenter', [`--net=/run/netns/${basename(netns)}`, 'bash', '--norc', '-c', script], {
    timeoutMs: probeMs,
  });
  return isAnswer.test(exitCode === 0 ? '' : (stderr.trim().split('\n').at(0) ?? 'silence'));
}
