/** Reads the host's firewall, and removes the rules that Regent has added to it. */
import { tryCommand } from '../util/process.ts';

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

/** The name prefix of Regent's own tables. They are skipped, because they never drop a cluster's internal traffic. */
export const ownTables = 'regent-';
/** The hooks that bridge traffic passes. Some cannot be opened, but their chains are still named in the error. */
const hooks = ['ingress', 'prerouting', 'input', 'forward', 'output'];
const families = ['ip', 'inet', 'bridge', 'netdev'];

/**
 * The base chains that can drop or reject packets: by policy, by a rule, or in a chain that they jump to.
 *
 * @param json the output of `nft -j list ruleset`
 */
export function closingChains(json: string): readonly Chain[] {
  const listed = (JSON.parse(json) as { nftables: readonly Listed[] }).nftables;
  const rules = listedRules(json);
  const canDrop = (family: string, table: string, chain: string, seen: ReadonlySet<string>): boolean =>
    !seen.has(chain) &&
    rules
      .filter((rule) => rule.family === family && rule.table === table && rule.chain === chain)
      .flatMap(({ expr }) => expr)
      .some((expression) => {
        const next = (expression['jump'] ?? expression['goto']) as { target: string } | undefined;
        return (
          'drop' in expression ||
          'reject' in expression ||
          // This is how nft shows `iptables -j REJECT`.
          (expression['xt'] as { name?: string } | null | undefined)?.name === 'REJECT' ||
          (next !== undefined && canDrop(family, table, next.target, new Set([...seen, chain])))
        );
      });
  return listed
    .flatMap(({ chain }) => chain ?? [])
    .filter(({ family, table }) => families.includes(family) && !table.startsWith(ownTables))
    .filter(({ hook }) => hook !== undefined && hooks.includes(hook))
    .filter(({ family, table, name, policy }) => policy === 'drop' || canDrop(family, table, name, new Set()))
    .map(({ family, table, name, hook = '' }) => ({ family, table, name, hook }));
}

/** Extracts the rules from a listing by `nft -j`. */
export const listedRules = (json: string): readonly NonNullable<Listed['rule']>[] =>
  (JSON.parse(json) as { nftables: readonly Listed[] }).nftables.flatMap(({ rule }) => rule ?? []);

/** Whether iptables-nft owns the chain, and would fail on a rule that nft has written. */
export const isIptablesChain = ({ family, table, name, hook }: Chain): boolean =>
  family === 'ip' && table === 'filter' && name === hook.toUpperCase();

/** Whether any policy or rule drops or rejects packets. @param saved the output of `iptables-legacy-save` */
export function closesLegacy(saved: string): boolean {
  return saved.split('\n').some((line) => /^:(INPUT|FORWARD|OUTPUT|PREROUTING) DROP |-j (DROP|REJECT)\b/.test(line));
}

interface CommentedRules {
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  readonly comment: string;
}

/** Removes the rules that carry a cluster's comment, except the first `keep`. */
export async function removeNftRules({ family, table, chain, comment }: CommentedRules, keep = 0): Promise<void> {
  const { stdout, exitCode } = await tryCommand('nft', ['-j', '-a', 'list', 'chain', family, table, chain]);
  if (exitCode !== 0) return;
  const own = listedRules(stdout).filter((rule) => rule.comment === comment);
  for (const { handle } of own.slice(keep)) await tryCommand('nft', ['delete', 'rule', family, table, chain, 'handle', String(handle)]);
}
