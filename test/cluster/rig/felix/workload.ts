/**
 * Runs in a container's namespace. It serves TCP on the given ports, and greets each client with the client's address. It also executes
 * requests from standard input: one JSON line each, answered by one JSON line.
 *
 *     node workload.ts 8888 9000
 */
import { createConnection, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

interface Request {
  readonly id: number;
  readonly do: 'connect' | 'hold' | 'poke' | 'startLoad' | 'stopLoad';
  readonly host: string;
  readonly port: number;
  readonly timeoutMs?: number;
  readonly localAddress?: string;
}

await Promise.all(
  process.argv.slice(2).map(
    (port) =>
      new Promise<void>((resolve) => {
        createServer((socket) => {
          socket.on('error', () => undefined);
          socket.write(`${socket.remoteAddress ?? ''}\n`);
          socket.on('data', (data) => void socket.write(data));
        }).listen(Number(port), '0.0.0.0', resolve);
      }),
  ),
);

/** Resolves with the server's greeting. */
function connect({
  host,
  port,
  timeoutMs = 1_000,
  localAddress,
}: Request): Promise<{ readonly socket: Socket; readonly greeting: string }> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host, port, ...(localAddress === undefined ? {} : { localAddress }) });
    const deadline = setTimeout(() => socket.destroy(new Error('timed out')), timeoutMs);
    socket.on('error', (error) => {
      clearTimeout(deadline);
      reject(error);
    });
    socket.once('data', (data) => {
      clearTimeout(deadline);
      resolve({ socket, greeting: String(data).trim() });
    });
  });
}

const held = new Map<string, Socket>();
let isLoading = false;
let load = Promise.resolve();

/** Opens one connection after another until `stopLoad`, which reports a failure. */
async function keepConnecting(request: Request): Promise<void> {
  while (isLoading) (await connect({ ...request, timeoutMs: 60_000 })).socket.resetAndDestroy();
}

async function answer(request: Request): Promise<unknown> {
  const at = `${request.host}:${request.port}`;
  if (request.do === 'connect') {
    const { socket, greeting } = await connect(request);
    socket.destroy();
    return greeting;
  }
  if (request.do === 'hold') {
    const { socket, greeting } = await connect(request);
    held.set(at, socket);
    return greeting;
  }
  if (request.do === 'startLoad') {
    (await connect({ ...request, timeoutMs: 60_000 })).socket.resetAndDestroy();
    isLoading = true;
    load = keepConnecting(request);
    return void load.catch(() => undefined);
  }
  if (request.do === 'stopLoad') {
    isLoading = false;
    return load;
  }
  const socket = held.get(at);
  return await new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error('timed out')), request.timeoutMs ?? 1_000).unref();
    socket?.once('data', (data) => resolve(String(data)));
    socket?.write('still there');
  });
}

process.stdout.write('{"id":0}\n');
for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line) as Request;
  answer(request).then(
    (value) => process.stdout.write(`${JSON.stringify({ id: request.id, value })}\n`),
    (error: unknown) =>
      process.stdout.write(`${JSON.stringify({ id: request.id, error: error instanceof Error ? error.message : String(error) })}\n`),
  );
}
process.exit(0);
