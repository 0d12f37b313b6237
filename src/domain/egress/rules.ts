/** The entries of the `egress` setting. */
import { isAddress, isAlwaysBlocked, isCidr, isInAny } from './addresses.ts';

export interface Destination {
  /** A lower-case name without a final dot, or an address without brackets. */
  readonly host: string;
  readonly port: number;
}

interface Rule {
  /** A name, `*.` and a name, an address or a network. */
  readonly pattern: string;
  /** `null`: any port. */
  readonly port: number | null;
}

/** The name under which containers reach their host. As an entry, it needs a port. */
export const hostName = 'host.regent.internal';

export const hostPortsOf = (entries: readonly string[]): readonly number[] =>
  entries.filter((entry) => entry.startsWith(`${hostName}:`)).flatMap((entry) => parseRule(entry)?.port ?? []);

/** Whether the setting needs the egress proxy. With `direct`, containers get no proxy variables, and only Calico's policies apply. */
export const isProxied = (entries: readonly string[]): boolean => !entries.includes('none') && !entries.includes('direct');

/** Whether the text is a DNS name. Its last label must start with a letter, so that no resolver reads it as an address. */
export const isName = (text: string): boolean => text.length <= 253 && /^(\w([\w-]{0,61}\w)?\.)*[a-z]([\w-]{0,61}\w)?$/.test(text);

/** Parses an egress entry. Returns `null` if the entry is malformed, or names a destination that is always blocked. */
export function parseRule(entry: string): Rule | null {
  if (isCidr(entry)) return entry.endsWith('/0') || !isAlwaysBlocked(entry.replace(/\/.*/, '')) ? { pattern: entry, port: null } : null;
  const [, bracketed, plain, port] = /^(?:\[(.*:.*)\]|([^:]+))(?::([1-9]\d{0,4}))?$/.exec(entry) ?? [];
  const pattern = bracketed ?? plain ?? entry;
  const isValid = isAddress(pattern)
    ? !isAlwaysBlocked(pattern)
    : isName(pattern.replace(/^\*\./, '')) && !/(^|\.)localhost$/.test(pattern) && entry !== hostName;
  return isValid && Number(port ?? 1) <= 65_535 ? { pattern, port: port === undefined ? null : Number(port) } : null;
}

/** Whether an entry other than `internet` covers the destination. A name matches only names, and an address only addresses. */
export function isListed({ host, port }: Destination, entries: readonly string[]): boolean {
  return entries.some((entry) => {
    const rule = entry === 'internet' ? null : parseRule(entry);
    if (rule === null || (rule.port ?? port) !== port) return false;
    const { pattern } = rule;
    if (isAddress(pattern) || isCidr(pattern)) return isAddress(host) && isInAny(host, [pattern]);
    return pattern.startsWith('*.') ? host.endsWith(pattern.slice(1)) : host === pattern;
  });
}

/** Returns the destination of an `http://` URL, or `null`. An address in any notation, such as `0x7f.1`, is made canonical. */
export function destinationOf(url: string): Destination | null {
  const parsed = URL.parse(url);
  if (parsed?.protocol !== 'http:') return null;
  const host = parsed.hostname.replace(/^\[|[\].]$/g, '');
  const port = Number(parsed.port || 80);
  return port > 0 && (isAddress(host) || isName(host)) ? { host, port } : null;
}

export const authorityOf = ({ host, port }: Destination): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;
