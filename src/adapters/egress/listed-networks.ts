/** Finds the IPv4 addresses behind the entries of `egress`. */
import type { ListedNetwork } from '../../domain/egress/own-networks.ts';
import { hostName, isName, isProxied, parseRule } from '../../domain/egress/rules.ts';
import { parseNetwork } from '../../util/ipv4.ts';
import { tryCommand } from '../../util/process.ts';

const lookupTimeoutMs = 3_000;
const maxLookups = 64;

/** Uses a process, because a lookup in Node's thread pool cannot be cancelled. */
async function addressesOf(name: string): Promise<readonly string[]> {
  const { stdout } = await tryCommand('getent', ['ahostsv4', name], { timeoutMs: lookupTimeoutMs });
  return [...new Set(stdout.match(/^\S+/gm))];
}

function labelled(text: string, label: string): readonly ListedNetwork[] {
  const network = parseNetwork(text);
  return network === null ? [] : [{ ...network, label }];
}

/** Omits wildcards, and names that do not resolve in time. Never rejects. */
export async function listedNetworks(entries: readonly string[]): Promise<readonly ListedNetwork[]> {
  if (!isProxied(entries)) return [];
  const patterns = [...new Set(entries.flatMap((entry) => (entry === 'internet' ? [] : (parseRule(entry)?.pattern ?? []))))];
  const names = patterns.filter((pattern) => isName(pattern) && pattern !== hostName).slice(0, maxLookups);
  const resolved = names.map(async (name) => (await addressesOf(name)).flatMap((address) => labelled(address, `${name} (${address})`)));
  return [...patterns.flatMap((pattern) => labelled(pattern, pattern)), ...(await Promise.all(resolved)).flat()];
}
