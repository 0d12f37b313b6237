/** Requests offers while a container needs one. */
import { and, not, or } from 'xstate';
import { limits } from '../limits.ts';
import { clusterWords as words } from '../words.ts';
import { chart } from './chart.ts';

export const placement = chart.createStateConfig({
  initial: 'enough',
  states: {
    enough: {
      meta: words.enough,
      always: [
        { guard: 'hasShortage', target: 'tooFewResources' },
        { guard: and(['hasContainerToLaunch', 'isJupyterAway']), target: 'lettingJupyterMove' },
        { guard: 'hasContainerToLaunch', target: 'seekingOffers' },
      ],
    },
    lettingJupyterMove: {
      meta: words.jupyterFirst,
      description:
        'Users wait for Jupyter, and once they have it, all their pages ask for kernels. A container that starts would ' +
        'take the processor from both. So the replacement waits, but not for long.',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'enough' },
      after: { [limits.launchWaitMs]: 'seekingOffers' },
    },
    seekingOffers: {
      meta: words.seekingOffers,
      entry: 'askForOffers',
      always: { guard: or(['hasShortage', not('hasContainerToLaunch')]), target: 'enough' },
      after: { [limits.seekAgainMs]: { target: 'seekingOffers', reenter: true } },
    },
    tooFewResources: {
      meta: words.tooFewResources,
      description: 'Mesos may still have the order to make no offers, from a time when no container needed one.',
      entry: 'askForOffers',
      always: { guard: not('hasShortage'), target: 'enough' },
      after: { [limits.seekAgainMs]: { target: 'tooFewResources', reenter: true } },
    },
  },
});
