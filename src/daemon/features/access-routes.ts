import { once } from 'node:events';
import { connect } from 'node:net';
import { grantLogin } from '../../adapters/ssh/operator-login.ts';
import { getTokens, openSshTunnel, signSshKey } from '../../api/routes/access.ts';
import { RegentError, wordsOf } from '../../domain/errors.ts';
import { findRunningContainer } from '../../domain/find-container.ts';
import type { Feature } from '../context.ts';

const connectTimeoutMs = 5_000;

export const accessRoutes: Feature = ({ api, secrets, authority, status }) => {
  api.handle(getTokens, () => ({ jupyter: secrets.jupyterToken, inspector: secrets.inspectorToken, control: secrets.controlToken }));

  api.handle(signSshKey, ({ publicKey, user }, { client }) => grantLogin(authority, publicKey, user, client ?? undefined));

  // The client names a container, never an address, so the daemon cannot be used as a proxy to anything else.
  api.tunnel(openSshTunnel, async ({ container }) => {
    const { address } = findRunningContainer(container, status().containers);
    const socket = connect({ host: address, port: 22, noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 });
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(connectTimeoutMs) });
      return socket;
    } catch (error) {
      socket.destroy();
      throw new RegentError('REGENT_NODE_UNREACHABLE', `cannot connect to ${container}: ${wordsOf(error)}`, {
        next: 'Run `./regent status`.',
      });
    }
  });
};
