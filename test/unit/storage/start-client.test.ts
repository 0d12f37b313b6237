import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { command } from '../../../src/util/process.ts';

const script = join(import.meta.dirname, '../../../src/storage/gluster_guards/start-client.sh');

async function listen(t: TestContext, host: string, port: number, onCall: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => socket.on('error', () => undefined).once('data', () => onCall(socket))).listen(port, host);
  t.after(() => server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

test('the GlusterFS client tries a glusterd that accepts connections but does not answer last', async (t) => {
  const [frozen, plain, tls] = ['127.0.0.1', '127.0.0.2', '127.0.0.3'] as const;
  const port = await listen(t, frozen, 0, () => undefined);
  await listen(t, plain, port, (socket) => socket.write(Buffer.from([0x80, 0, 0, 0])));
  await listen(t, tls, port, (socket) => socket.end());
  const orderOf = async (...servers: readonly string[]): Promise<readonly string[]> => {
    const output = await command('bash', [script, String(port), servers.join(' '), '/share', 'echo']);
    assert.match(output, / \/share\s*$/);
    return output.match(/(?<=--volfile-server=)\S+/g) ?? [];
  };
  assert.deepEqual(await orderOf(frozen, plain, tls), [plain, tls, frozen]);
  assert.deepEqual(await orderOf(tls, frozen, plain), [tls, frozen, plain]);
});
