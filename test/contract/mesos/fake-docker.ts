/** A fake of the Docker API that the embedded agent uses. Its containers run no process. */
import { randomBytes } from 'node:crypto';
import { createServer, type Server, type ServerResponse } from 'node:http';

interface Container {
  readonly id: string;
  readonly name: string;
  readonly config: {
    readonly Image: string;
    readonly Entrypoint?: readonly string[];
    readonly Cmd?: readonly string[];
    readonly HostConfig: { readonly NetworkMode: string };
  };
  readonly exited: Promise<number>;
  /** Makes the container exit as if by SIGKILL. */
  readonly kill: () => void;
}

const killedStatus = 137;

export class FakeDocker {
  readonly #containers = new Map<string, Container>();
  readonly #images: readonly string[];
  readonly #server: Server;

  constructor(images: readonly string[]) {
    this.#images = images;
    this.#server = createServer((request, response) => {
      const chunks: Buffer[] = [];
      request.on('data', (chunk: Buffer) => chunks.push(chunk));
      request.on('end', () => {
        const url = new URL(request.url ?? '/', 'http://docker');
        if (url.pathname.endsWith('/events')) return this.#sendEvents(url, response);
        const respond = (status: number, body?: unknown): void => {
          response.writeHead(status, { 'content-type': 'application/json' });
          response.end(body === undefined ? '' : JSON.stringify(body));
        };
        this.#handle(request.method ?? '', url, Buffer.concat(chunks).toString('utf8'), respond);
      });
    });
  }

  listen(socketPath: string): Promise<void> {
    return new Promise((resolve) => void this.#server.listen(socketPath, resolve));
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Whether `/events` reports an OOM kill before each exit. */
  isOutOfMemory = false;

  /** Runs the equivalent of `docker kill` on every container. */
  killAll(): void {
    for (const { kill } of this.#containers.values()) kill();
  }

  #sendEvents({ searchParams }: URL, response: ServerResponse): void {
    const { container } = JSON.parse(searchParams.get('filters') ?? '') as { container: readonly [string] };
    response.flushHeaders();
    void this.#containers.get(container[0])?.exited.then((code) => {
      for (const Action of this.isOutOfMemory ? ['oom', 'die'] : ['die'])
        response.write(`${JSON.stringify({ Action, time: 0, Actor: { Attributes: { exitCode: String(code) } } })}\n`);
    });
  }

  #handle(method: string, url: URL, body: string, respond: (status: number, body?: unknown) => void): void {
    if (url.pathname === '/version') return respond(200, { ApiVersion: '1.41', MinAPIVersion: '1.12' });
    const [, , , id = '', verb = ''] = url.pathname.split('/');
    if (id === 'create') return this.#create(url.searchParams.get('name') ?? '', JSON.parse(body) as Container['config'], respond);
    if (id === 'json') return respond(200, []);
    const container = this.#containers.get(id);
    if (container === undefined) return respond(404, { message: `No such container: ${id}` });
    if (method === 'DELETE') {
      this.#containers.delete(id);
      container.kill();
      return respond(204);
    }
    if (verb === 'start') return respond(204);
    if (verb === 'json') return respond(200, inspect(container));
    if (verb === 'kill') {
      container.kill();
      return respond(204);
    }
    // Pid 1 ignores SIGTERM unless it installs a handler, so the container runs until the grace period ends.
    if (verb === 'stop') {
      setTimeout(container.kill, Number(url.searchParams.get('t')) * 1000);
      return void container.exited.then(() => respond(204));
    }
    return respond(404, { message: `page not found: ${method} ${url.pathname}` });
  }

  #create(name: string, config: Container['config'], respond: (status: number, body?: unknown) => void): void {
    if (!this.#images.includes(config.Image)) return respond(404, { message: `No such image: ${config.Image}` });
    const id = randomBytes(32).toString('hex');
    const { promise, resolve } = Promise.withResolvers<number>();
    this.#containers.set(id, { id, name, config, exited: promise, kill: () => resolve(killedStatus) });
    respond(201, { Id: id });
  }
}

function inspect({ id, name, config }: Container): object {
  const [path = '', ...args] = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  return {
    Id: id,
    Name: `/${name}`,
    Path: path,
    Args: args,
    State: { Status: 'running', Running: true, Pid: process.pid, ExitCode: 0 },
    Config: config,
    NetworkSettings: { IPAddress: config.HostConfig.NetworkMode === 'bridge' ? '172.17.0.2' : '' },
  };
}
