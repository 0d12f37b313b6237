/** Reads the file of the `notify` setting. No error quotes its content, because even a webhook's URL is a credential. */
import { createHash, X509Certificate } from 'node:crypto';
import { isListed } from '../../domain/egress/rules.ts';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { domainOf, isDomain } from '../../domain/notifications/addresses.ts';
import { formatOf, namedFormats, type WebhookFormat } from '../../domain/notifications/chat-formats.ts';
import type { Settings } from '../../domain/settings.ts';
import { attempt } from '../../util/attempt.ts';
import { parseSecretYaml } from './secret-yaml.ts';
import { isRecord } from '../../util/json.ts';
import { readUserFile } from '../../util/user-paths.ts';

export interface Webhook {
  readonly url: URL;
  readonly proxy: URL | undefined;
  readonly format: WebhookFormat;
}

export interface Mailbox {
  readonly server: URL;
  readonly login: { readonly user: string; readonly pass: string } | undefined;
  readonly from: string;
  readonly helo: string | undefined;
  readonly to: string;
}

export interface Destination {
  /** Changes with the destination's settings, except for a webhook's format. Waiting messages store it. */
  readonly id: string;
  /** Safe to show and to log. */
  readonly label: string;
  readonly target: Webhook | Mailbox;
  /** PEM certificates to trust besides the system's. */
  readonly ca: string | undefined;
}

export interface NotifyConfig {
  readonly destinations: readonly Destination[];
  /** Jupyter's base URL as readers reach it, with a final slash. */
  readonly jupyterUrl: string | undefined;
  /** Returns the mailbox for a job's reports, or why the operator does not allow it. */
  readonly recipientOf: (address: string) => Destination | string;
}

export type SiteProxy = Partial<Pick<Settings, 'egressProxy' | 'egressNoProxy'>>;

export const noReportDomains = 'the operator has not listed mail.report-domains in the file of notify';
const maxDestinations = 20;
const maxFileBytes = 1024 ** 2;

export const hostOf = ({ hostname }: URL): string => hostname.replaceAll(/[[\]]/g, '');
/** With this scheme, mail may go in plain text, or to any certificate. */
export const insecureSmtp = 'smtp+insecure:';
export const isLocalHost = (host: string): boolean => ['localhost', '127.0.0.1', '::1'].includes(host);

function refuse(problem: string, next = 'docs/operations/notifications.md describes the file.'): never {
  throw new UsageError(`notify: ${problem}`, { next });
}

/**
 * Reads the notification settings from a file.
 * @throws {UsageError} if the file is unreadable, readable by others, or invalid
 */
export async function readNotifyConfig(file: string, site?: SiteProxy): Promise<NotifyConfig> {
  const { content, mode } = await readUserFile(file).catch((error: unknown) => refuse(errorMessageOf(error)));
  if (content.length > maxFileBytes) refuse(`${file} is not a regular file of at most 1 MiB`);
  if ((mode & 0o077) !== 0) refuse(`${file} can be read by others`, `chmod 600 ${file}`);
  return parseNotifyConfig(content.toString(), site);
}

/**
 * Parses the YAML of the notification settings.
 * @throws {UsageError} if it is invalid
 */
export async function parseNotifyConfig(text: string, site: SiteProxy = {}): Promise<NotifyConfig> {
  const top = fieldsOf(await parseSecretYaml(text, refuse), 'the file', ['webhook', 'mail', 'jupyter-url', 'proxy', 'ca']);
  const optionalUrl = (key: 'proxy' | 'jupyter-url'): URL | undefined => (key in top ? urlOf(top[key], key) : undefined);
  const proxy = optionalUrl('proxy');
  const ca = top.ca === undefined ? undefined : textOf(top.ca, 'ca');
  if (ca !== undefined && attempt(() => new X509Certificate(ca)) === null) refuse('ca must be the text of PEM certificates');
  const webhooks = [top.webhook ?? []].flat().map((entry) => webhookOf(entry, proxy, site));
  const mail = top.mail === undefined ? undefined : mailSettingsOf(top.mail);
  // Each recipient is a destination, so that one full mailbox neither delays nor repeats the others' mail.
  const mailboxes = mail?.recipients.map((to) => ({ ...mail.account, to })) ?? [];
  const destinationOf = (target: Webhook | Mailbox, index = 0): Destination => ({
    id: createHash('sha256')
      .update(JSON.stringify({ ...target, format: undefined }))
      .digest('hex')
      .slice(0, 12),
    label: 'url' in target ? `webhook ${index + 1} at ${target.url.host}` : `mail to ${target.to}`,
    target,
    ca,
  });
  function recipientOf(to: string): Destination | string {
    if (mail === undefined || mail.reportDomains.length === 0) return noReportDomains;
    if (mail.reportDomains.includes(domainOf(to))) return destinationOf({ ...mail.account, to });
    return `the operator allows reports only to ${mail.reportDomains.join(', ')}`;
  }
  const destinations = [...webhooks, ...mailboxes].map(destinationOf);
  if (destinations.length === 0 || destinations.length > maxDestinations) refuse(`give 1 to ${maxDestinations} webhooks and recipients`);
  if (new Set(destinations.map(({ id }) => id)).size < destinations.length) refuse('a webhook or a recipient is listed twice');
  const jupyter = optionalUrl('jupyter-url');
  return { destinations, recipientOf, jupyterUrl: jupyter && jupyter.origin + jupyter.pathname.replace(/(\/lab|\/)?$/, '/') };
}

function webhookOf(entry: unknown, ownProxy: URL | undefined, { egressProxy, egressNoProxy = [] }: SiteProxy): Webhook {
  const given = fieldsOf(isRecord(entry) ? entry : { url: entry }, 'webhook', ['url', 'format']);
  const url = urlOf(given.url, 'webhook');
  const format = given.format === undefined ? formatOf(url) : namedFormats.find((name) => name === given.format);
  if (format === undefined) refuse(`a webhook's format must be one of ${namedFormats.join(', ')}`);
  const host = hostOf(url);
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const siteProxy = egressProxy === undefined || isLocalHost(host) ? undefined : new URL(egressProxy);
  return { url, format, proxy: isListed({ host, port }, egressNoProxy) ? undefined : (ownProxy ?? siteProxy) };
}

function mailSettingsOf(value: unknown): { account: Omit<Mailbox, 'to'>; recipients: readonly string[]; reportDomains: readonly string[] } {
  const mail = fieldsOf(value, 'mail', ['server', 'user', 'password', 'from', 'to', 'helo', 'report-domains']);
  const server = urlOf(mail.server, 'mail.server', ['smtp:', 'smtps:', insecureSmtp]);
  if (!/^[\w+]+:\/\/[^@/?#]+\/?$/.test(server.href))
    refuse('mail.server takes only a host and a port; a login goes into user and password');
  const hasLogin = 'user' in mail || 'password' in mail;
  if (hasLogin && server.protocol === insecureSmtp) refuse('a login needs smtp:// or smtps:// in mail.server');
  const login = hasLogin ? { user: textOf(mail.user, 'mail.user'), pass: textOf(mail.password, 'mail.password') } : undefined;
  const from = addressOf(mail.from, 'mail.from');
  const helo = 'helo' in mail ? nameOf(mail.helo, 'mail.helo') : undefined;
  const reportDomains = itemsOf(mail['report-domains']).map((domain) => nameOf(domain, 'mail.report-domains'));
  const recipients = itemsOf(mail.to).map((to) => addressOf(to, 'mail.to'));
  if (recipients.length + reportDomains.length === 0) refuse('mail.to needs a value');
  return { account: { server, login, from, helo }, recipients, reportDomains };
}

/** Reads a YAML list, or a text with commas. */
const itemsOf = (value: unknown): readonly string[] =>
  [value]
    .flat()
    .join()
    .trim()
    .split(/\s*,\s*/)
    .filter(Boolean);

const nameOf = (value: unknown, key: string): string =>
  typeof value === 'string' && isDomain(value) ? value.toLowerCase() : refuse(`${key} takes plain names, such as example.org`);

function fieldsOf<const Key extends string>(value: unknown, name: string, keys: readonly Key[]): Partial<Record<Key, unknown>> {
  if (isRecord(value) && Object.keys(value).every((key) => keys.includes(key as Key))) return value as Partial<Record<Key, unknown>>;
  return refuse(`${name} must be a YAML mapping with no other keys than ${keys.join(', ')}`);
}

const textOf = (value: unknown, key: string): string =>
  typeof value === 'string' && value !== '' ? value : refuse(`${key} needs a value`);

function urlOf(value: unknown, key: string, schemes: readonly string[] = ['http:', 'https:']): URL {
  const text = textOf(value, key);
  const url = /^[\w+]+:\/\/\S+$/.test(text) ? URL.parse(text) : null;
  if (url !== null && schemes.includes(url.protocol)) return url;
  return refuse(`${key} must be one URL that starts with ${schemes.map((scheme) => `${scheme}//`).join(' or ')}`);
}

const addressOf = (value: unknown, key: string): string =>
  /^[\w.+'=%&-]+@[\p{L}\p{N}.-]+$/u.exec(textOf(value, key))?.[0] ?? refuse(`${key} must be a plain address, such as ops@example.org`);
