import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import type { ApiClient } from '../api/client.ts';
import { openInspectorTunnel } from '../api/routes/access.ts';
import { splice } from '../api/splice.ts';

/**
 * Serves the active daemon's inspector on a loopback port until the process exits. The inspector still requires its token.
 *
 * @returns `remoteUrl` with the local address
 */
export async function relayInspector(api: ApiClient, remoteUrl: string): Promise<string> {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined);
    api.tunnel(openInspectorTunnel, undefined).then(
      (tunnel) => (socket.destroyed ? tunnel.destroy() : splice(socket, tunnel)),
      () => socket.destroy(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return Object.assign(new URL(remoteUrl), { host: `127.0.0.1:${(server.address() as AddressInfo).port}` }).href;
}
