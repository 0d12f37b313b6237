import { once } from 'node:events';
import { connect } from 'node:net';
import { grantLogin } from '../../adapters/ssh/operator-login.ts';
import { connectToSshd } from '../../adapters/ssh/reload.ts';
import { getTokens, openInspectorTunnel, openSshTunnel, signSshKey } from '../../api/routes/access.ts';
import { RegentError } from '../../domain/errors.ts';
import { findRunningContainer } from '../../domain/containers/find-container.ts';
import type { Feature } from '../context.ts';

export const accessRoutes: Feature = ({ api, secrets, authority, inspector, status }) => {
  api.handle(getTokens, () => ({ jupyter: secrets.jupyterToken, inspector: secrets.inspectorToken, control: secrets.controlToken }));

  api.handle(signSshKey, ({ publicKey, user }, { client }) => grantLogin(authority, publicKey, user, client ?? undefined));

  api.tunnel(openInspectorTunnel, async () => {
    const address = inspector.address();
    if (address === null) throw new RegentError('REGENT_NOT_NOW', 'the inspector is not running');
    const { hostname, port } = new URL(address);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    await once(socket, 'connect');
    return socket;
  });

  // The client names a container, never an address, so the daemon cannot be used as a proxy to anything else.
  api.tunnel(openSshTunnel, async ({ container }) => {
    const { address } = findRunningContainer(container, status().containers);
    return await connectToSshd(address, container);
  });
};
