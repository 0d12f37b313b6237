/** Requests offers while a container needs one. */
import { and, not, or } from 'xstate';
import { clusterLabels as labels } from '../shared/labels.ts';
import { chart } from './chart.ts';

export const placement = chart.createStateConfig({
  initial: 'allPlaced',
  states: {
    allPlaced: {
      meta: labels.enough,
      always: [
        { guard: 'hasShortage', target: 'awaitingResources' },
        { guard: and(['hasContainerToLaunch', 'isFailingOver']), target: 'awaitingFailover' },
        { guard: 'hasContainerToLaunch', target: 'awaitingOffers' },
      ],
    },
    awaitingFailover: {
      meta: labels.jupyterFirst,
      description: 'Delays the replacement briefly, to leave the CPU to the starting Jupyter and its kernels.',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'allPlaced' },
      after: { launchWaitMs: 'awaitingOffers' },
    },
    awaitingOffers: {
      meta: labels.seekingOffers,
      entry: 'reviveOffers',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'allPlaced' },
      after: { reviveEveryMs: { target: 'awaitingOffers', reenter: true } },
    },
    awaitingResources: {
      meta: labels.tooFewResources,
      description: 'Offers may still be suppressed, so they are revived periodically.',
      entry: 'reviveOffers',
      always: { guard: not('hasShortage'), target: 'allPlaced' },
      after: { reviveEveryMs: { target: 'awaitingResources', reenter: true } },
    },
  },
});
