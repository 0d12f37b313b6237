/**
 * The containers' DNS server. It forwards no packet: it looks an allowed name up as the host's programs do, and builds the reply.
 *
 * dnsmasq cannot replace it. It fills nftables sets only from forwarded answers, so not from /etc/hosts. Its rules for a name include the
 * subdomains, and it cannot update Calico before it answers.
 */
import { createSocket } from 'node:dgram';
import { lookup, Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import dns, { type Answer, type Question } from 'dns-packet';
import { resolverPort } from '../../../domain/egress/routes.ts';
import { hostName, isName } from '../../../domain/egress/rules.ts';
import { isWithin } from '../../../util/ipv4.ts';

export interface Gate {
  mayLookUp(client: string, name: string): boolean | Promise<boolean>;
  /** Opens a name's addresses, and resolves to those that the client may use; to `null` if the name is refused. */
  open(client: string, name: string, resolved: readonly string[]): Promise<readonly string[] | null>;
  /** Describes the client's recent refusals. */
  explain(client: string): Promise<string>;
}

const responseCodes = { ok: 0, serverFailure: 2, noSuchName: 3 };
const ttl = 5;
const maxDatagramBytes = 512;
const maxPending = 256;
const idleTimeoutMs = 10_000;
/** container/refusals.py sends this datagram, which is too short to be a DNS message. */
const explainRequest = Buffer.from('why');

const lookups = new Map<string, Promise<readonly string[]>>();

/** Looks a name up. Concurrent queries share the lookup, so that the retries for one slow name cannot occupy every thread. */
function addressesOf(host: string): Promise<readonly string[]> {
  const find = async (family: 4 | 6): Promise<readonly string[]> =>
    (await lookup(host, { all: true, family })).map(({ address }) => address);
  // IPv6 addresses open nothing, but they let the router explain the failure.
  const orIpv6 = (error: NodeJS.ErrnoException): Promise<readonly string[]> =>
    error.code === 'ENOTFOUND' ? find(6) : Promise.reject(error);
  return lookups.getOrInsertComputed(host, () =>
    find(4)
      .catch(orIpv6)
      .finally(() => lookups.delete(host)),
  );
}

/** Resolves to the records that answer a DNS question, or to `null` if the name is refused. */
async function recordsFor({ name, type }: Question, client: string, gate: Gate): Promise<Answer[] | null> {
  const host = name.toLowerCase();
  const owner = type === 'SRV' ? host.replace(/^_[a-z\d-]{1,15}\._(tcp|udp)\./, '') : host;
  // Reverse lookups fail, and an answer names no canonical name, so a Kerberos client must be given that name.
  if (type === 'PTR' || !isName(host) || !(await gate.mayLookUp(client, owner))) return null;
  if (type === 'A') {
    const resolved = host === hostName ? ['127.0.0.1'] : await addressesOf(host);
    return (await gate.open(client, host, resolved))?.map((data) => ({ name, type, ttl, data })) ?? null;
  }
  if (owner === hostName) return [];
  // A new resolver reads the host's current resolv.conf.
  const upstream = (): Resolver => new Resolver({ timeout: 2_000, tries: 2 });
  if (type === 'SRV')
    return (await upstream().resolveSrv(host)).map((record) => ({ name, type, ttl, data: { ...record, target: record.name } }));
  if (type === 'TXT') return (await upstream().resolveTxt(host)).map((data) => ({ name, type, ttl, data }));
  if (type === 'CNAME') return (await upstream().resolveCname(host)).map((data) => ({ name, type, ttl, data }));
  return [];
}

/** Builds the reply to a DNS message. Rejects if the message is malformed. */
async function replyTo(message: Buffer, client: string, gate: Gate, maxBytes: number): Promise<Buffer> {
  const { id, type, questions = [] } = dns.decode(message);
  const [question] = questions;
  if (type !== 'query' || question === undefined || questions.length > 1) throw new Error('expected one question');
  const encode = (flags: number, answers: Answer[] = []): Buffer =>
    dns.encode({ id, type: 'response', flags: flags | dns.RECURSION_DESIRED | dns.RECURSION_AVAILABLE, questions, answers });
  try {
    const answers = await recordsFor(question, client, gate);
    const reply = answers === null ? encode(responseCodes.noSuchName) : encode(responseCodes.ok, answers);
    return reply.length > maxBytes ? encode(dns.TRUNCATED_RESPONSE) : reply;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENODATA') return encode(responseCodes.ok);
    return encode(code === 'ENOTFOUND' ? responseCodes.noSuchName : responseCodes.serverFailure);
  }
}

/** Answers the messages of a TCP connection, each of which follows its length. */
async function serveStream(socket: Socket, answer: (message: Buffer) => Promise<Buffer>): Promise<void> {
  let data = Buffer.alloc(0);
  for await (const chunk of socket.setTimeout(idleTimeoutMs, () => socket.destroy())) {
    data = Buffer.concat([data, chunk as Buffer]);
    while (data.length >= 2 && data.length >= 2 + data.readUInt16BE()) {
      const end = 2 + data.readUInt16BE();
      const reply = await answer(data.subarray(2, end));
      await new Promise((sent) => socket.write(Buffer.concat([Buffer.of(reply.length >> 8, reply.length), reply]), sent));
      data = data.subarray(end);
    }
  }
}

export async function startResolver(address: string, pool: string, gate: Gate): Promise<void> {
  const pending = new Map<string, number>();
  const pendingOf = (client: string): number => pending.get(client) ?? 0;
  const answer = async (message: Buffer, client: string, maxBytes: number): Promise<Buffer> => {
    if (!isWithin(client, pool) || pendingOf(client) >= maxPending || message.length > maxDatagramBytes) throw new Error('dropped');
    pending.set(client, pendingOf(client) + 1);
    try {
      return message.equals(explainRequest) ? Buffer.from(await gate.explain(client)) : await replyTo(message, client, gate, maxBytes);
    } finally {
      pending.set(client, pendingOf(client) - 1);
    }
  };
  const udp = createSocket('udp4', (message, client) => {
    answer(message, client.address, maxDatagramBytes)
      .then((reply) => udp.send(reply, client.port, client.address))
      .catch(() => undefined);
  });
  const tcp = createServer((socket) => {
    serveStream(socket, (message) => answer(message, socket.remoteAddress ?? '', 0xffff)).catch(() => socket.destroy());
  });
  tcp.maxConnections = maxPending;
  const listening = Promise.all([once(udp, 'listening'), once(tcp, 'listening')]);
  udp.on('error', () => undefined).bind(resolverPort, address);
  tcp.on('error', () => undefined).listen(resolverPort, address);
  await listening;
}
