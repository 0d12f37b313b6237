/** Sends one notification to one webhook or mailbox. */
import { once } from 'node:events';
import { STATUS_CODES } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { hostname } from 'node:os';
import { unescape } from 'node:querystring';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';
import { domainToASCII } from 'node:url';
import { createTransport } from 'nodemailer';
import { Agent, ProxyAgent, request } from 'undici';
import { errorMessageOf } from '../../domain/errors.ts';
import { greetingOf } from '../../domain/notifications/addresses.ts';
import { bodies } from '../../domain/notifications/chat-formats.ts';
import type { SendFailure } from '../../domain/notifications/outbox.ts';
import { mailOf, type Letter } from '../../domain/notifications/render.ts';
import { withTimeout } from '../../util/wait.ts';
import { hostOf, insecureSmtp, isLocalHost, type Destination, type Mailbox, type Webhook } from './destinations.ts';

const fallbackConnectMs = 10_000;

interface SmtpError {
  readonly code?: string;
  readonly command?: string;
  readonly responseCode?: number;
}

/** Parsing the system's certificates blocks the event loop, so it is done once. */
const contexts = new Map<string | undefined, SecureContext>();

function trusting(ca: string | undefined): SecureContext {
  const certificates = (): string[] => [...new Set([...getCACertificates(), ...getCACertificates('system'), ...(ca ? [ca] : [])])];
  return contexts.getOrInsertComputed(ca, () => createSecureContext({ ca: certificates() }));
}

/** Resolves to `null` once the destination has accepted the letter. Never rejects. */
export async function send({ target, ca }: Destination, letter: Letter, timeoutMs = 30_000): Promise<SendFailure | null> {
  const ended = new AbortController();
  try {
    const trust = trusting(ca);
    const sending = 'url' in target ? post(target, letter, trust, ended.signal) : mail(target, letter, trust, ended.signal);
    const outcome = await withTimeout(sending, timeoutMs);
    return outcome === 'sent' ? null : (outcome ?? { reason: `no answer within ${timeoutMs / 1000} s` });
  } catch (error) {
    const { code, command, responseCode = 0 } = error as SmtpError;
    const reason = (errorMessageOf(error) || String(code)).replaceAll(/\p{Cc}+/gu, ' ').slice(0, 300);
    const lacksTls = 'server' in target && target.login === undefined && (code === 'ETLS' || /certificate/.test(reason));
    return {
      reason: lacksTls ? `${reason} (give the server's CA in ca, or allow plain text with ${insecureSmtp}//)` : reason,
      isRejected: code === 'EMESSAGE' && responseCode >= 500,
      isAddressRejected: command === 'RCPT TO' && responseCode >= 500,
    };
  } finally {
    ended.abort();
  }
}

/** Posts the JSON. A redirect is a failure, because only the operator chooses destinations. */
async function post(
  { url, proxy, format }: Webhook,
  letter: Letter,
  secureContext: SecureContext,
  signal: AbortSignal,
): Promise<SendFailure | 'sent'> {
  const tls = { secureContext };
  // Plain HTTP is tunnelled too, because a proxy would log its URL, which is a secret.
  const dispatcher = proxy
    ? new ProxyAgent({ uri: proxy.href, proxyTunnel: true, requestTls: tls, proxyTls: tls })
    : new Agent({ connect: tls });
  signal.addEventListener('abort', () => void dispatcher.destroy());
  const login = unescape(`${url.username}:${url.password}`);
  const address = new URL(url.origin + url.pathname + url.search);
  // Otherwise Discord reports a success before it has saved the message.
  if (format === 'discord') address.searchParams.set('wait', 'true');
  const { statusCode, headers, body } = await request(address, {
    dispatcher,
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      'user-agent': 'Regent',
      'idempotency-key': letter.id,
      ...(login !== ':' && { authorization: `Basic ${Buffer.from(login).toString('base64')}` }),
    },
    body: JSON.stringify(bodies[format](letter)),
  });
  // The body is not shown, because an error page may repeat the URL.
  body.on('error', () => undefined).destroy();
  if (statusCode < 300) return 'sent';
  const after = String(headers['retry-after']).trim();
  const serverMs = Date.parse(String(headers['date'])) || Date.now();
  return {
    reason: `HTTP status ${statusCode} ${STATUS_CODES[statusCode] ?? ''}`.trim(),
    retryAfterMs: (/^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - serverMs) || 0,
    isRejected: [400, 413, 422].includes(statusCode),
  };
}

/** Yields small chunks, because encoding a whole report at once would delay the renewal of the daemon lease. */
async function* decode(base64: string): AsyncGenerator<Buffer> {
  const step = 2 ** 16;
  for (let start = 0; start < base64.length; start += step) yield await nextTurn(Buffer.from(base64.slice(start, start + step), 'base64'));
}

/**
 * Falls back to IPv4 if the server refuses the mail over IPv6. Microsoft 365 and Gmail do so unless the sender's IPv6 address has PTR and
 * SPF records, which sites often have only for IPv4.
 */
async function mail(mailbox: Mailbox, letter: Letter, secureContext: SecureContext, signal: AbortSignal): Promise<'sent'> {
  const { server, login } = mailbox;
  const host = hostOf(server);
  const secure = server.protocol === 'smtps:';
  const port = Number(server.port || (secure ? 465 : login ? 587 : 25));

  // Nodemailer's own connection could not be aborted, and would ask DNS before /etc/hosts.
  async function open(family?: 4): Promise<Socket> {
    const socket = connect({ host, port, signal, ...(family && { family }) }).on('error', () => undefined);
    await once(socket, 'connect');
    return socket;
  }

  const connection = await open();
  const canFallBack = connection.remoteFamily === 'IPv6' && isIP(host) === 0;
  try {
    return await submit({ connection, host, port, secure }, mailbox, letter, secureContext);
  } catch (error) {
    if (!canFallBack || !isRefusal(error)) throw error;
    connection.destroy();
    // Without a route over IPv4, the refusal is the more useful reason.
    const overIpv4 = await withTimeout(open(4), fallbackConnectMs).catch(() => null);
    if (overIpv4 == null) throw error;
    return submit({ connection: overIpv4, host, port, secure }, mailbox, letter, secureContext);
  }
}

/**
 * Whether the server has answered that it does not take the mail. After a lost connection it may have taken it, and so may a server that
 * shuts down (421) after the data. A wrong password does not count, because a second try brings a lockout closer.
 */
function isRefusal(error: unknown): boolean {
  const { code, command, responseCode = 0 } = error as SmtpError;
  const isInDoubt = code === 'ECONNECTION' || (responseCode === 421 && command === 'DATA');
  return responseCode >= 400 && code !== 'EAUTH' && !isInDoubt;
}

interface Link {
  readonly connection: Socket;
  /** The name that the server's certificate must have. */
  readonly host: string;
  readonly port: number;
  readonly secure: boolean;
}

async function submit(
  link: Link,
  { server, login, from, helo, to }: Mailbox,
  letter: Letter,
  secureContext: SecureContext,
): Promise<'sent'> {
  // A host's own mail server usually has a self-signed certificate.
  const isVerified = !isLocalHost(link.host) && server.protocol !== insecureSmtp;
  const tls = { secureContext, rejectUnauthorized: isVerified };
  const name = domainToASCII(helo ?? greetingOf(hostname(), from));
  const { attachment: file } = letter;
  await createTransport({ ...link, name, tls, requireTLS: isVerified, ...(login && { auth: login }) }).sendMail({
    ...mailOf(letter),
    attachments: file && [
      { filename: file.filename, contentType: 'text/html; charset=utf-8', content: Readable.from(decode(file.base64)) },
    ],
    from: { name: 'Regent', address: from },
    to,
    date: new Date(letter.time),
    messageId: `<${letter.id}@regent.invalid>`,
    headers: { 'Auto-Submitted': 'auto-generated' },
  });
  return 'sent';
}
