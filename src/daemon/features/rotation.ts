import { rotateTokens, rotateKeys } from '../../api/routes/keys.ts';
import { createEvent, type ReportEvent } from '../../domain/events/catalog.ts';
import { unconfirmedError } from '../../domain/logins/unconfirmed.ts';
import { Queues } from '../../domain/queues.ts';
import type { Feature } from '../context.ts';
import { withToken } from '../lab-url.ts';
import { revokeLogins } from '../revoke-logins.ts';
import { renewKeys } from '../../adapters/ssh/renewal.ts';

export const tokenRotation: Feature = (daemon) => {
  const { api, settings, tokens, secrets, accounts, shell, inspector, authority, emit, onEvent, status } = daemon;
  tokens.onUpdate(() => {
    inspector.addSecrets([secrets.jupyterToken, ...authority.secrets]);
    inspector.setTokens(secrets.inspectorToken, secrets.controlToken);
  });
  onEvent(({ code }) => {
    if (code === 'rotation.prepared') inspector.addSecrets(authority.secrets);
  });

  const rotations = new Queues();
  api.handle(rotateTokens, () =>
    rotations.add('tokens', async () => {
      await revokeLogins({ tokens, shell, readNodes: daemon.storedNodes });
      emit(createEvent('token.rotated', {}));
      if (settings.logins === true) {
        const unconfirmed = await accounts.change().then(() => accounts.unconfirmed());
        if (unconfirmed.length > 0) throw unconfirmedError(unconfirmed);
      }
      const { url = '', inspector: address } = status();
      return {
        token: secrets.jupyterToken,
        jupyterUrl: withToken(url, settings.logins === true ? null : secrets.jupyterToken),
        inspectorUrl: address === null || settings.isInspectorTunnelled === true ? null : `${address}?token=${secrets.inspectorToken}`,
      };
    }),
  );
};

/** Rotations run one at a time. One stops when its client disconnects, and the next continues from there. */
export const keyRotation: Feature = ({ api, authority, shell, nodes, emit }) => {
  const rotations = new Queues();
  api.stream(rotateKeys, (_, { send, signal }) => {
    const report: ReportEvent = (event) => {
      emit(event);
      send({ sentence: event.sentence });
    };
    return rotations.add('keys', async () => renewKeys({ authority, shell, nodes, report, signal }));
  });
};
