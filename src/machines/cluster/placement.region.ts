/** Requests offers while a container needs one. */
import { and, not, or } from 'xstate';
import { clusterLabels as labels } from '../shared/labels.ts';
import { chart } from './chart.ts';

export const placement = chart.createStateConfig({
  initial: 'enough',
  states: {
    enough: {
      meta: labels.enough,
      always: [
        { guard: 'hasShortage', target: 'tooFewResources' },
        { guard: and(['hasContainerToLaunch', 'isFailingOver']), target: 'lettingJupyterMove' },
        { guard: 'hasContainerToLaunch', target: 'seekingOffers' },
      ],
    },
    lettingJupyterMove: {
      meta: labels.jupyterFirst,
      description: 'Delays the replacement briefly, to leave the CPU to the starting Jupyter and its kernels.',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'enough' },
      after: { launchWaitMs: 'seekingOffers' },
    },
    seekingOffers: {
      meta: labels.seekingOffers,
      entry: 'reviveOffers',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'enough' },
      after: { reviveEveryMs: { target: 'seekingOffers', reenter: true } },
    },
    tooFewResources: {
      meta: labels.tooFewResources,
      description: 'Offers may still be suppressed, so they are revived periodically.',
      entry: 'reviveOffers',
      always: { guard: not('hasShortage'), target: 'enough' },
      after: { reviveEveryMs: { target: 'tooFewResources', reenter: true } },
    },
  },
});
