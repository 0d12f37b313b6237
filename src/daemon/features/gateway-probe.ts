import { startGatewayProbe, GatewayClient } from '../../adapters/gateway-client.ts';
import type { Feature } from '../context.ts';

/** Probes the gateway as a client would, for the inspector. */
export const gatewayProbe: Feature = ({ settings, gateways, sightings, onStop }) => {
  onStop(
    startGatewayProbe(
      new GatewayClient(settings.listen, settings.tlsCert, { rejectUnauthorized: false, baseUrl: settings.baseUrl }),
      (why) => {
        if (why === null) sightings.noteJupyter();
        gateways.seen(settings.listen, why);
      },
    ),
  );
};
