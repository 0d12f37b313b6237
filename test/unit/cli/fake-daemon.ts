import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { createOutput, type Output } from '../../../src/util/output.ts';

export type Handlers = Record<string, (input: never) => unknown>;

/** Serves these handlers, by path, until the test ends. Returns the socket. */
export async function fakeDaemon(t: TestContext, handlers: Handlers): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'regent-daemon-'));
  const server = createServer((request, response) => {
    void text(request)
      .then((body) => handlers[request.url ?? '']?.(JSON.parse(body || '{}') as never))
      .then((reply) => response.end(JSON.stringify(reply ?? {})));
  });
  t.after(() => {
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true, force: true });
  });
  await once(server.listen(join(folder, 'socket')), 'listening');
  return join(folder, 'socket');
}

/** An output that keeps both of its streams in `printed`. */
export function recordedOutput(): Output & { readonly printed: string[] } {
  const printed: string[] = [];
  const stream = { write: (part: string) => printed.push(part) };
  return { ...createOutput({ json: false, quiet: false, redraw: false }, stream, stream), printed };
}
