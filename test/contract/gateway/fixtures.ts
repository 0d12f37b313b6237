/** Test fixtures: the gateway as a separate process on loopback, and fake Jupyter servers for it to route to. */
import { createServer, request as plainRequest, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import { request as secureRequest, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { WebSocketServer } from 'ws';
import { parseGatewayReport, type JupyterRoute, type GatewayReport } from '../../../src/domain/jupyter/jupyter-route.ts';
import { TcpProxy, listening, start, type TestEtcd, type Program } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';
import { until } from '../../support/deadline.ts';
import { signedFor, signer } from './signer.ts';

const root = join(import.meta.dirname, '../../..');
let gatewayCount = 0;

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Sends one request on a new connection. Rejects if the connection breaks. */
export function ask(
  port: number,
  path: string,
  options: {
    readonly method?: string;
    readonly body?: string;
    readonly headers?: Readonly<Record<string, string>>;
    /** A CA certificate to trust. If it is set, the request uses TLS. */
    readonly ca?: Buffer;
    readonly localAddress?: string;
    readonly timeoutMs?: number;
  } = {},
): Promise<Answer> {
  const { ca, localAddress } = options;
  const request = ca === undefined ? plainRequest : secureRequest;
  const connection: RequestOptions = { ...(ca !== undefined && { ca }), ...(localAddress !== undefined && { localAddress }) };
  return new Promise((resolve, reject) => {
    const outgoing = request(
      {
        ...connection,
        host: '127.0.0.1',
        port,
        path,
        method: options.method ?? 'GET',
        headers: options.headers ?? {},
        agent: false,
        signal: AbortSignal.timeout(options.timeoutMs ?? 8_000),
      },
      (response) => {
        let body = '';
        response.setEncoding('utf8').on('data', (text: string) => (body += text));
        response.on('end', () => resolve({ status: response.statusCode ?? 0, headers: response.headers, body }));
        response.on('error', reject);
      },
    );
    outgoing.on('error', reject);
    outgoing.end(options.body);
  });
}

/** A fake Jupyter behind a TCP proxy that records every byte sent to it. */
export class Upstream {
  readonly name: string;
  readonly link: TcpProxy;
  readonly #close: () => void;

  private constructor(name: string, link: TcpProxy, close: () => void) {
    this.name = name;
    this.link = link;
    this.#close = close;
  }

  /** @param answer the request handler; default: echoes the server's name and the request */
  static async start(name: string, answer?: (incoming: IncomingMessage, outgoing: ServerResponse) => void): Promise<Upstream> {
    const echo = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
      let body = '';
      incoming.setEncoding('utf8').on('data', (text: string) => (body += text));
      incoming.on('end', () =>
        outgoing.end(JSON.stringify({ name, method: incoming.method, url: incoming.url, headers: incoming.headers, body })),
      );
    };
    // Matches Jupyter's own server: the same header limit, long keep-alive, and upgrades only to WebSocket.
    const server = createServer(
      { maxHeaderSize: 65_536, keepAliveTimeout: 3_600_000, shouldUpgradeCallback: ({ headers }) => headers.upgrade === 'websocket' },
      answer ?? echo,
    );
    server.on('clientError', (_, socket) => socket.destroy());
    const sockets = new WebSocketServer({ server, verifyClient: ({ req }: { req: IncomingMessage }) => req.url !== '/refused' });
    sockets.on('connection', (socket) => {
      socket.on('error', () => undefined);
      socket.on('message', (data) => socket.send(`${name} heard ${(data as Buffer).toString()}`));
    });
    const link = await TcpProxy.to(await listening(server));
    return new Upstream(name, link, () => {
      link.close();
      server.close();
      server.closeAllConnections();
    });
  }

  under(epoch: number): JupyterRoute {
    return { epoch, container: this.name, address: '127.0.0.1', port: this.link.port };
  }

  close(): void {
    this.#close();
  }
}

export class Gateway {
  readonly cluster: string;
  readonly id: string;
  readonly port: number;
  readonly program: Program;
  readonly #etcd: TestEtcd;

  private constructor(etcd: TestEtcd, cluster: string, id: string, port: number, program: Program) {
    this.#etcd = etcd;
    this.cluster = cluster;
    this.id = id;
    this.port = port;
    this.program = program;
  }

  static async start(
    etcd: TestEtcd,
    options: {
      readonly waitMs?: number;
      readonly maxWaiting?: number;
      readonly etcdUrl?: string;
      readonly cluster?: string;
      readonly args?: readonly string[];
    } = {},
  ): Promise<Gateway> {
    gatewayCount += 1;
    const cluster = options.cluster ?? `test-${process.pid}-${gatewayCount}`;
    const [id, port] = [`gateway-${gatewayCount}`, await freePort()];
    const program = start(process.execPath, [
      join(root, 'src/gateway/main.ts'),
      '--name',
      cluster,
      '--etcd',
      options.etcdUrl ?? etcd.url,
      '--listen',
      `127.0.0.1:${port}`,
      '--signer',
      signer,
      '--pool',
      '127.0.0.0/8',
      '--id',
      id,
      '--wait-ms',
      String(options.waitMs ?? 400),
      ...(options.args ?? []),
      ...(options.maxWaiting === undefined ? [] : ['--max-waiting', String(options.maxWaiting)]),
    ]);
    const gateway = new Gateway(etcd, cluster, id, port, program);
    try {
      await until('the gateway reports', () => gateway.report());
      return gateway;
    } catch (error) {
      await gateway.stop();
      throw new Error(program.output(), { cause: error });
    }
  }

  async expose(route: JupyterRoute): Promise<void> {
    await this.write(signedFor(this.cluster, route));
  }

  async write(value: string): Promise<void> {
    await this.#etcd.client.put(`/regent/${this.cluster}/exposure`, value);
  }

  async report(): Promise<GatewayReport | null> {
    const found = await this.#etcd.client.get(`/regent/${this.cluster}/gateway/${this.id}`);
    return found === null ? null : parseGatewayReport(found.value);
  }

  /** Writes a route, and waits until the gateway confirms it. */
  async follow(route: JupyterRoute): Promise<void> {
    await this.expose(route);
    await this.confirmed(route.epoch, route.container === null ? 'closed' : 'open');
  }

  async confirmed(epoch: number, state: 'open' | 'closed'): Promise<void> {
    await until(`the gateway confirms that epoch ${epoch} is ${state}: ${this.program.output()}`, async () => {
      const report = await this.report();
      return report?.epoch === epoch && report.state === state;
    });
  }

  async stop(): Promise<void> {
    this.program.child.kill('SIGKILL');
    await this.program.ended;
  }
}
