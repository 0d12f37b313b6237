/**
 * Compiles one policy or profile rule to nft statements. `accept` ends only the current base chain, so traffic between two workloads on one
 * agent is checked twice: egress and ingress have separate base chains. `return` leaves the tier, which implements Pass.
 */
import { mergeNetworks, formatNetwork, parseNetwork } from './ipv4.ts';
import type { Icmp, Peer, PortMatch, Rule } from './model.ts';
import type { RuleSets } from './rule-sets.ts';

type Side = 'saddr' | 'daddr';

/** Marks a condition that no IPv4 packet can match. */
const never = Symbol('never');
type Condition = string | typeof never;

/** Protocols whose headers begin with source and destination port. */
const portProtocols = [6, 17, 132, 136];

/** `x`, or `{ x, y }`. */
export const oneOf = (items: readonly (string | number)[]): string => (items.length === 1 ? String(items[0]) : `{ ${items.join(', ')} }`);

function netConditions(side: Side, texts: readonly string[], isNegated: boolean): readonly Condition[] {
  if (texts.length === 0) return [];
  const networks = texts.flatMap((text) => parseNetwork(text) ?? []);
  const isAll = networks.some(({ bits }) => bits === 0);
  // Felix omits a rule if all its networks are of the other IP version, or if it excludes every address.
  if (networks.length === 0 || (isNegated && isAll)) return [never];
  return isAll ? [] : [`ip ${side} ${isNegated ? '!= ' : ''}${oneOf(mergeNetworks(networks).map(formatNetwork))}`];
}

function numericPorts(ports: readonly PortMatch[]): string | null {
  const ranges = ports.flatMap((port) => ('name' in port ? [] : [port])).toSorted((one, other) => one.first - other.first);
  const merged: { first: number; last: number }[] = [];
  for (const { first, last } of ranges) {
    const before = merged.at(-1);
    if (before !== undefined && first <= before.last + 1) before.last = Math.max(before.last, last);
    else merged.push({ first, last });
  }
  return merged.length === 0 ? null : oneOf(merged.map(({ first, last }) => (first === last ? first : `${first}-${last}`)));
}

const names = (ports: readonly PortMatch[]): readonly string[] => ports.flatMap((port) => ('name' in port ? [port.name] : []));

/**
 * Returns one match for the numeric ports, and one for each named port of the endpoint with the packet's address. Any one of them suffices,
 * but if they are negated, all must hold.
 */
function portMatches(side: Side, ports: readonly PortMatch[], sets: RuleSets, isNegated = false): readonly string[] {
  const field = `th ${side === 'saddr' ? 'sport' : 'dport'}${isNegated ? ' !=' : ''}`;
  const numeric = numericPorts(ports);
  return [
    ...(numeric === null ? [] : [`${field} ${numeric}`]),
    ...names(ports).map((name) => `ip ${side} . meta l4proto . ${field} @${sets.namedPort(name)}`),
  ];
}

function peerConditions(side: Side, peer: Peer, sets: RuleSets): readonly Condition[] {
  return [
    ...netConditions(side, peer.nets, false),
    // All selectors of one side must match, so they compile to a single set.
    ...(peer.selectors.length === 0 ? [] : [`ip ${side} @${sets.selected(peer.selectors)}`]),
    ...netConditions(side, peer.notNets, true),
    ...peer.notSelectors.map((not) => `ip ${side} != @${sets.selected([not])}`),
    ...portMatches(side, peer.notPorts, sets, true),
  ];
}

function icmpConditions(icmp: Icmp | undefined, isNegated: boolean): readonly string[] {
  if (icmp === undefined) return [];
  const not = isNegated ? '!= ' : '';
  return [icmp.code === undefined ? `icmp type ${not}${icmp.type}` : `icmp type . icmp code ${not}{ ${icmp.type} . ${icmp.code} }`];
}

function protocolConditions(rule: Rule): readonly Condition[] {
  const hasPorts = [rule.source, rule.destination].some(({ ports, notPorts }) => ports.length + notPorts.length > 0);
  const conditions: Condition[] = [];
  if (rule.protocol !== undefined) conditions.push(`meta l4proto ${rule.protocol}`);
  if (rule.notProtocol !== undefined) conditions.push(`meta l4proto != ${rule.notProtocol}`);
  if (hasPorts && rule.protocol === undefined) conditions.push(`meta l4proto ${oneOf(portProtocols)}`);
  // Ports cannot match a protocol that has none, and an ICMP type can match only ICMP.
  if (hasPorts && rule.protocol !== undefined && !portProtocols.includes(rule.protocol)) conditions.push(never);
  if ((rule.icmp ?? rule.notIcmp) !== undefined && (rule.protocol ?? 1) !== 1) conditions.push(never);
  return conditions;
}

export interface Verdicts {
  /** `drop` or `reject`. */
  readonly deny: string;
  readonly logPrefix: string;
}

/** Returns the rule's statements in order, or none if it cannot match IPv4 traffic. The first statement that matches decides. */
export function compileRule(rule: Rule, sets: RuleSets, verdicts: Verdicts): readonly string[] {
  if (rule.ipVersion === 6) return [];
  const conditions = [
    ...protocolConditions(rule),
    ...peerConditions('saddr', rule.source, sets),
    ...peerConditions('daddr', rule.destination, sets),
    ...icmpConditions(rule.icmp, false),
    ...icmpConditions(rule.notIcmp, true),
  ];
  const always = conditions.filter((condition) => condition !== never);
  if (always.length < conditions.length) return [];
  const verdict = { allow: 'accept', deny: verdicts.deny, pass: 'return', log: `log prefix "${verdicts.logPrefix}: " level notice` }[
    rule.action
  ];
  const either = (alternatives: readonly string[]): readonly string[] => (alternatives.length === 0 ? [''] : alternatives);
  return either(portMatches('saddr', rule.source.ports, sets)).flatMap((source) =>
    either(portMatches('daddr', rule.destination.ports, sets)).map((destination) =>
      [...always, source, destination, verdict].filter((part) => part !== '').join(' '),
    ),
  );
}
