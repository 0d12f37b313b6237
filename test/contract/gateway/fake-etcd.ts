/** An in-process fake of etcd's JSON gateway. Tests control it to produce behaviour that a real etcd shows only rarely. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { listening } from '../servers.ts';

const decode = (text: string): string => Buffer.from(text, 'base64').toString('utf8');
const encode = (text: string): string => Buffer.from(text, 'utf8').toString('base64');

export interface Asked {
  readonly path: string;
  readonly hasLeader: boolean;
}

export class FakeEtcd {
  readonly asked: Asked[] = [];
  readonly values = new Map<string, { readonly value: string; readonly lease: string | undefined; readonly revision: number }>();
  readonly #server: Server;
  readonly #watches = new Set<ServerResponse>();
  #leases = 0;
  #revision = 1;
  /** Lets a test handle a request. If it returns true, the fake does not respond. */
  intercept: (path: string, outgoing: ServerResponse) => boolean = () => false;
  /** If set, watch streams stay open but deliver no events. */
  isMute = false;
  url = '';

  private constructor() {
    this.#server = createServer((incoming, outgoing) => {
      let body = '';
      incoming.setEncoding('utf8').on('data', (text: string) => (body += text));
      incoming.on('end', () => this.#answer(incoming, outgoing, body));
    });
  }

  static async start(): Promise<FakeEtcd> {
    const etcd = new FakeEtcd();
    etcd.url = `http://127.0.0.1:${await listening(etcd.#server)}`;
    return etcd;
  }

  get revision(): number {
    return this.#revision;
  }

  get watches(): number {
    return this.#watches.size;
  }

  put(key: string, value: string, lease?: string): void {
    this.values.set(key, { value, lease, revision: ++this.#revision });
    if (this.isMute) return;
    const message = { result: { events: [{ kv: this.#raw(key) }] } };
    for (const stream of this.#watches) stream.write(`${JSON.stringify(message)}\n`);
  }

  /** Expires all leases and deletes their keys. */
  endLeases(): void {
    this.#leases += 100;
    for (const [key, { lease }] of this.values) if (lease !== undefined) this.values.delete(key);
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #raw(key: string): object {
    const found = this.values.get(key);
    const revision = String(found?.revision ?? 0);
    return { key: encode(key), value: encode(found?.value ?? ''), mod_revision: revision, create_revision: revision };
  }

  #answer(incoming: IncomingMessage, outgoing: ServerResponse, body: string): void {
    const path = incoming.url ?? '';
    this.asked.push({ path, hasLeader: incoming.headers['grpc-metadata-hasleader'] === 'true' });
    if (this.intercept(path, outgoing)) return;
    if (incoming.method === 'GET') return void outgoing.end('{}');
    const asked = JSON.parse(body) as { key?: string; value?: string; lease?: string; range_end?: string; ID?: string };
    const send = (answer: object): void => void outgoing.end(JSON.stringify({ header: { revision: String(this.#revision) }, ...answer }));
    const key = decode(asked.key ?? '');
    if (path === '/v3/lease/grant') return send({ ID: String(++this.#leases), TTL: '3' });
    if (path === '/v3/lease/keepalive') return send({ result: Number(asked.ID) > this.#leases - 100 ? { TTL: '3' } : {} });
    if (path === '/v3/kv/range') {
      const keys = [...this.values.keys()].filter((known) => (asked.range_end === undefined ? known === key : known.startsWith(key)));
      return send({ kvs: keys.map((known) => this.#raw(known)) });
    }
    if (path === '/v3/kv/txn') {
      const { success } = JSON.parse(body) as { success: { request_range: { key: string } }[] };
      const keys = success.map(({ request_range: range }) => decode(range.key));
      return send({ responses: keys.map((each) => ({ response_range: { kvs: this.values.has(each) ? [this.#raw(each)] : [] } })) });
    }
    if (path === '/v3/kv/put') {
      this.put(key, decode(asked.value ?? ''), asked.lease);
      return send({});
    }
    if (path !== '/v3/watch') return send({});
    outgoing.write(`${JSON.stringify({ result: { created: true } })}\n`);
    const { create_request: created } = JSON.parse(body) as { create_request: { key: string; start_revision: string } };
    const past = [...this.values].filter(
      ([known, { revision }]) => known.startsWith(decode(created.key)) && revision >= Number(created.start_revision),
    );
    if (past.length > 0) outgoing.write(`${JSON.stringify({ result: { events: past.map(([known]) => ({ kv: this.#raw(known) })) } })}\n`);
    this.#watches.add(outgoing);
    outgoing.on('close', () => this.#watches.delete(outgoing));
  }
}
