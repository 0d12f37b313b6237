/** Requests offers while a container needs one. */
import { and, not, or } from 'xstate';
import { advice, stable, waiting } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart } from './chart.ts';

export const placement = chart.createStateConfig({
  initial: 'allPlaced',
  on: {
    'offer.unused': { actions: withEvent('returnOffer') },
    'offer.rescinded': { actions: { type: 'dropOffers', params: ({ event }) => ({ offerId: event.offerId }) } },
  },
  states: {
    allPlaced: {
      meta: stable(),
      always: [
        { guard: 'hasShortage', target: 'awaitingResources' },
        { guard: and(['hasContainerToLaunch', 'isFailingOver']), target: 'delayingLaunch' },
        { guard: 'hasContainerToLaunch', target: 'awaitingOffers' },
      ],
    },
    delayingLaunch: {
      meta: waiting('Jupyter to fail over before a replacement is launched', advice.retries),
      description: 'Delays the replacement briefly, to leave the CPU to the starting Jupyter and its kernels.',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'allPlaced' },
      after: { launchWaitMs: 'awaitingOffers' },
    },
    awaitingOffers: {
      meta: waiting('an offer from Mesos for the missing container', advice.master),
      entry: 'reviveOffers',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'allPlaced' },
      after: { reviveEveryMs: { target: 'awaitingOffers', reenter: true } },
    },
    awaitingResources: {
      meta: waiting(
        'a Mesos offer with enough resources',
        'Add agent capacity, or lower `--cpus` and `--mem`. If `status` names an agent that requires no login, fix that first.',
      ),
      description: 'Offers may still be suppressed, so they are revived periodically.',
      entry: 'reviveOffers',
      always: { guard: not('hasShortage'), target: 'allPlaced' },
      after: { reviveEveryMs: { target: 'awaitingResources', reenter: true } },
    },
  },
});
