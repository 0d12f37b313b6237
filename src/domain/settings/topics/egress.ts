import { hostName, destinationOf, parseRule } from '../../egress/rules.ts';
import { editDistance } from '../messages.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { anyText, listOf, oneOf } from '../values.ts';

const keywords = ['none', 'internet', 'direct'];
const aliases = new Map([
  ...['off', 'false', 'no', 'deny', 'disabled'].map((word) => [word, 'none'] as const),
  ...['on', 'true', 'yes', 'all', 'any', '*'].map((word) => [word, 'internet'] as const),
]);

/** Whether the entry looks like a mistyped keyword, which would otherwise pass as a hostname. An entry with a port never does. */
const resemblesKeyword = (entry: string): boolean =>
  aliases.has(entry) || (/^[a-z]+$/.test(entry) && keywords.some((word) => editDistance(entry, word) <= (word.length > 6 ? 2 : 1)));

const isHostEntry = (entry: string): boolean => parseRule(entry) !== null && !resemblesKeyword(entry);

/**
 * Converts a typed host or URL to an egress entry. A URL with a path, or whose port is unknown, stays invalid: the whole host would be
 * opened. As in `no_proxy`, `.example.org` includes `example.org`.
 */
function normalizeHost(typed: string): string {
  const entry = typed
    .toLowerCase()
    .replace(/^(https?):\/\/([^/:]+)\/?$/, (_, scheme: string, host: string) => `${host}:${scheme === 'https' ? 443 : 80}`)
    .replace(/^[a-z+]+:\/\/([^/]+:\d+)\/?$/, '$1')
    .replace(/\.(?=(:\d+)?$)/, '')
    .replace(/[\p{L}\p{N}.-]*\P{ASCII}[\p{L}\p{N}.-]*/u, (name) => URL.parse(`http://${name}`)?.hostname ?? name);
  return entry.startsWith('.') ? `${entry.slice(1)},*${entry}` : entry;
}

const hostForms = 'pypi.org, *.example.org, git.example.org:22 or 10.1.0.0/16';
const entries = listOf(
  (entry) => entry === 'internet' || isHostEntry(entry),
  (entry) => aliases.get(entry.toLowerCase()) ?? normalizeHost(entry),
);

const egress: ValueKind<readonly string[]> = {
  ...entries,
  placeholder: 'HOST[,HOST]',
  allowed:
    `none, direct, or a list of internet and hosts such as ${hostForms}; no paths, loopback or link-local addresses; ` +
    `for a port of the host, ${hostName}:5432`,
  read: (text) => (keywords.includes(text) ? [text] : entries.read(text)),
  schema: { anyOf: [entries.schema, { type: 'boolean' }] },
};

const proxyUrl: ValueKind<string> = {
  ...anyText,
  placeholder: 'URL',
  allowed: 'http://[USER:PASSWORD@]HOST:PORT',
  read: (text) => (/^http:\/\/[^\s/?#]+\/?$/.test(text) && destinationOf(text) !== null ? text : null),
  normalize: (text) => (text.includes('://') ? text.replace(/^http:/i, 'http:') : `http://${text}`),
};

export const egressSettings = topic('Egress:', [
  setting('egress', egress, {
    help: 'what notebooks may reach (`run` defaults to direct)',
    fallback: ['none'],
    commands: ['up', 'run'],
    effect: ['live'],
  }),
  setting('egressMode', oneOf('routed', 'proxy'), {
    help: 'routed serves every TCP client, proxy only those that use http_proxy (a new cluster defaults to routed)',
    commands: ['up'],
    effect: ['start'],
  }),
  setting('egressProxy', proxyUrl, { help: "the site's HTTP proxy", commands: ['up', 'run'], effect: ['daemon'] }),
  setting('egressNoProxy', listOf(isHostEntry, normalizeHost), {
    placeholder: 'HOST[,HOST]',
    help: 'hosts to reach without egress-proxy',
    allowed: 'hosts, as in egress',
    commands: ['up', 'run'],
    effect: ['daemon'],
  }),
]);
