/**
 * Admits the connections that the router has marked through the host's own firewall: Docker's rules, ufw, nftables or firewalld. In a
 * forward chain they override only the default verdict, so that the site's own denials still apply.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { succeeds } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { command, tryCommand } from '../../../util/process.ts';
import { closesLegacy, closingChains, isIptablesChain, listedRules, removeNftRules } from '../../nftables.ts';
import { isMarked, markBit, stateFolder, type Site } from './site.ts';

/** For each hook, the fields in which a container's address can be. */
const sides: Readonly<Record<string, readonly ('s' | 'd')[]>> = { input: ['s'], forward: ['s', 'd'] };

const commentOf = ({ cluster }: Site): string => `regent ${cluster} egress`;
const firewalldRecord = (site: Site): string => join(stateFolder(site), 'firewalld');
const hasLegacyTables = (): boolean => tryRead('/proc/net/ip_tables_names')?.includes('filter') === true;
const listRuleset = (): Promise<string> => command('nft', ['--json', '--terse', 'list', 'ruleset']);

function iptablesRules(site: Site, hook: string): readonly (readonly string[])[] {
  const accept = ['-m', 'mark', '--mark', `${markBit}/${markBit}`, '-m', 'comment', '--comment', commentOf(site), '-j', 'ACCEPT'];
  return (sides[hook] ?? []).map((side) => [hook.toUpperCase(), `-${side}`, site.pool, ...accept]);
}

async function openIptables(site: Site, program: string, hook: string): Promise<void> {
  const [, ...existing] = (await command(program, ['-w', '5', '-S', hook.toUpperCase()])).trim().split('\n');
  const catchAll = existing.findIndex((rule) => /^-A \S+ (-m comment --comment (".*"|\S+) )?-j (DROP|REJECT|ufw-reject)/.test(rule));
  const index = hook === 'input' ? 0 : catchAll;
  for (const [chain = '', ...rule] of iptablesRules(site, hook))
    if (!(await succeeds(command(program, ['-w', '5', '-C', chain, ...rule]))))
      await command(program, ['-w', '5', ...(index < 0 ? ['-A', chain] : ['-I', chain, String(index + 1)]), ...rule]);
}

/**
 * Adds the pool to firewalld's trusted zone, unless it has a zone. No other program may change firewalld's table. The cluster's own rules
 * still filter what this zone admits.
 */
async function openFirewalld(site: Site): Promise<void> {
  if (await succeeds(command('firewall-cmd', [`--get-zone-of-source=${site.pool}`]))) return;
  writeFileSync(firewalldRecord(site), '');
  await command('firewall-cmd', ['--zone=trusted', `--add-source=${site.pool}`]);
}

/** Adds the rules that are missing. */
export async function openHostFirewall(site: Site): Promise<void> {
  const ruleset = await listRuleset();
  const all = listedRules(ruleset);
  const chains = closingChains(ruleset).filter(({ family, hook }) => ['ip', 'inet'].includes(family) && hook in sides);
  for (const chain of chains.filter(({ table }) => table !== 'calico' && table !== 'firewalld')) {
    const { family, table, name, hook } = chain;
    const rules = all.filter((rule) => rule.family === family && rule.table === table && rule.chain === name);
    // Felix accepts what Calico allows. A rule before its own would bypass that layer.
    if (JSON.stringify(rules).includes('"target":"cali-')) continue;
    if (isIptablesChain(chain)) await openIptables(site, 'iptables-nft', hook);
    else if (!rules.some(({ comment }) => comment === commentOf(site))) {
      const isCatchAll = ({ expr }: (typeof rules)[number]): boolean =>
        /^((counter|log),)*(drop|reject)$/.test(expr.flatMap(Object.keys).join());
      const next = hook === 'input' ? rules[0] : rules.find(isCatchAll);
      const place =
        next === undefined ? `add rule ${family} ${table} ${name}` : `insert rule ${family} ${table} ${name} position ${next.handle}`;
      const insert = (side: string): string => `${place} ip ${side}addr ${site.pool} ${isMarked} accept comment "${commentOf(site)}"\n`;
      await command('nft', ['-f', '-'], { input: sides[hook]?.map(insert).join('') });
    }
  }
  if (hasLegacyTables() && closesLegacy((await tryCommand('iptables-legacy-save', [])).stdout))
    for (const hook of Object.keys(sides)) await openIptables(site, 'iptables-legacy', hook);
  if (chains.some(({ table }) => table === 'firewalld')) await openFirewalld(site);
}

export async function restoreHostFirewall(site: Site): Promise<void> {
  for (const program of ['iptables-nft', ...(hasLegacyTables() ? ['iptables-legacy'] : [])])
    for (const rule of Object.keys(sides).flatMap((hook) => iptablesRules(site, hook)))
      await tryCommand(program, ['-w', '5', '-D', ...rule]);
  const comment = commentOf(site);
  for (const rule of listedRules(await listRuleset())) if (rule.comment === comment) await removeNftRules({ ...rule, comment });
  // The user may have run --runtime-to-permanent.
  for (const scope of existsSync(firewalldRecord(site)) ? [[], ['--permanent']] : [])
    await tryCommand('firewall-cmd', [...scope, '--zone=trusted', `--remove-source=${site.pool}`]);
}
