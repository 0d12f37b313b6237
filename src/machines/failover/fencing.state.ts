/** The step between a closed route and the next Jupyter. Its four regions run in parallel, so a failover waits only for the slowest. */
import { and, assign, not, stateIn } from 'xstate';
import { retryState } from '../shared/delays.ts';
import { grantLease, leaseExpiry } from './serving-lease.region.ts';
import { failover } from './setup.ts';
import { reportError, reportTimeout } from '../shared/report.ts';
import { advice, stable, waiting } from '../shared/labels.ts';
import { stopJupyter } from './stop-jupyter.region.ts';

const gatewaysLabel = waiting(
  'every gateway to disconnect from the old container, or its lease to expire',
  'Check `./regent logs gateway`.',
);

/** Waits until every gateway has confirmed the closed route. */
const gateways = failover.createStateConfig({
  initial: 'awaitingConfirmation',
  states: {
    awaitingConfirmation: {
      meta: gatewaysLabel,
      invoke: {
        id: 'awaitGateways',
        src: 'awaitGateways',
        input: ({ context }) => ({ epoch: context.route.epoch }),
        onDone: 'disconnected',
        onError: { target: 'retryingConfirmation', actions: reportError('route.gateway_pending') },
      },
      after: { awaitGatewaysMs: { target: 'retryingConfirmation', actions: reportTimeout('route.gateway_pending') } },
    },
    retryingConfirmation: retryState('awaitingConfirmation', gatewaysLabel),
    disconnected: { meta: stable({ name: 'gateways disconnected' }) },
  },
});

export const fencingOldJupyter = failover.createStateConfig({
  meta: waiting('the old Jupyter to stop', advice.container),
  description:
    'A new Jupyter starts only after the gateways have disconnected, the old Jupyter has stopped, and etcd has stored the serving ' +
    'lease.',
  type: 'parallel',
  entry: ['notifyRouteClosed', assign({ attempts: 0, missedProbes: 0 })],
  exit: assign({ attempts: 0, missedProbes: 0 }),
  always: {
    guard: and([
      not('hasOldJupyter'),
      not('mayHaveUnknownHolder'),
      'hasServingLease',
      stateIn({ fencingOldJupyter: { gateways: 'disconnected', newLease: 'granted' } }),
    ]),
    target: 'startingJupyter',
  },
  states: { gateways, oldJupyter: stopJupyter, newLease: grantLease, oldLease: leaseExpiry },
});
