/** Parses the rules of stored policies and profiles into the compiler's model. */
import type { Icmp, Peer, PortMatch, Rule, Selection } from './model.ts';
import { list, number, record, text, InvalidResourceError } from './read-json.ts';
import { inNamespace, selection, serviceAccount } from './selection.ts';

/** IP protocol numbers of the names that Calico allows (IANA "Protocol Numbers"). */
const protocols: ReadonlyMap<string, number> = new Map([
  ['icmp', 1],
  ['tcp', 6],
  ['udp', 17],
  ['icmpv6', 58],
  ['sctp', 132],
  ['udplite', 136],
]);

/** @throws {Unreadable} for a name that Calico does not know */
export function protocolNumber(value: unknown): number | undefined {
  if (value === undefined || value === null) return undefined;
  const wanted = typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value;
  const known = typeof wanted === 'string' ? protocols.get(wanted.toLowerCase()) : wanted;
  if (typeof known !== 'number' || !Number.isInteger(known) || known < 0 || known > 255)
    throw new InvalidResourceError(`unknown protocol ${JSON.stringify(value)}`);
  return known;
}

function portMatch(value: unknown): PortMatch {
  const asText = String(value);
  const range = /^(\d{1,5})(?::(\d{1,5}))?$/.exec(asText);
  if (range === null) {
    if (!/^[\w.-]{1,128}$/.test(asText)) throw new InvalidResourceError(`bad port ${JSON.stringify(value)}`);
    return { name: asText };
  }
  const first = Number(range[1]);
  const last = Number(range[2] ?? range[1]);
  if (first > last || last > 65_535) throw new InvalidResourceError(`bad port ${JSON.stringify(value)}`);
  return { first, last };
}

function icmp(value: unknown): Icmp | undefined {
  if (value === undefined || value === null) return undefined;
  const given = record(value, 'icmp');
  const part = (name: string): number | undefined => {
    const found = number(given[name]);
    if (found !== undefined && (!Number.isInteger(found) || found < 0 || found > 255))
      throw new InvalidResourceError(`bad ICMP ${name} ${found}`);
    return found;
  };
  const found = { type: part('type'), code: part('code') };
  return found.type === undefined ? undefined : found;
}

/** @param namespace the policy's namespace, to which a selector without a `namespaceSelector` is limited */
function peer(value: unknown, namespace: string | undefined): Peer {
  const given = record(value ?? {}, 'source or destination');
  const selectors: Selection[] = [];
  const selector = text(given['selector']);
  const namespaces = text(given['namespaceSelector']);
  if (selector !== undefined) selectors.push(selection(selector));
  if (namespaces !== undefined) selectors.push(selection(namespaces, 'namespace'));
  else if (selector !== undefined && namespace !== undefined) selectors.push(inNamespace(namespace));
  if (given['serviceAccounts'] !== undefined) {
    const accounts = record(given['serviceAccounts'], 'serviceAccounts');
    const names = list(accounts['names']).map(String);
    if (names.length > 0) selectors.push(serviceAccount(names));
    const chosen = text(accounts['selector']);
    if (chosen !== undefined) selectors.push(selection(chosen, 'serviceAccount'));
  }
  const not = text(given['notSelector']);
  return {
    nets: list(given['nets']).map(String),
    notNets: list(given['notNets']).map(String),
    selectors,
    notSelectors: not === undefined ? [] : [selection(not)],
    ports: list(given['ports']).map(portMatch),
    notPorts: list(given['notPorts']).map(portMatch),
  };
}

const actions: ReadonlyMap<string, Rule['action']> = new Map([
  ['allow', 'allow'],
  ['deny', 'deny'],
  ['pass', 'pass'],
  ['next-tier', 'pass'],
  ['log', 'log'],
]);

/**
 * Parses a list of rules. Service and HTTP matches need Kubernetes or a proxy, so rules with them fail closed: a Deny rule applies without
 * that match, and any other rule is omitted.
 * @throws {Unreadable} if a rule is invalid
 */
export function readRules(value: unknown, namespace?: string): readonly Rule[] {
  return list(value).flatMap((item) => {
    const given = record(item, 'rule');
    const action = actions.get(String(given['action']).toLowerCase());
    if (action === undefined) throw new InvalidResourceError(`unknown action ${JSON.stringify(given['action'])}`);
    const hasUnsupportedMatch =
      given['http'] !== undefined ||
      ['source', 'destination'].some((side) => given[side] !== undefined && record(given[side], side)['services'] !== undefined);
    if (hasUnsupportedMatch && action !== 'deny') return [];
    return [
      {
        action,
        ipVersion: number(given['ipVersion']),
        protocol: protocolNumber(given['protocol']),
        notProtocol: protocolNumber(given['notProtocol']),
        icmp: icmp(given['icmp']),
        notIcmp: icmp(given['notICMP']),
        source: peer(given['source'], namespace),
        destination: peer(given['destination'], namespace),
      },
    ];
  });
}
