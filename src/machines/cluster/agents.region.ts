/** Avoids agents on which launches fail, for a limited time. */
import { not } from 'xstate';
import { limits } from '../limits.ts';
import { clusterWords as words } from '../words.ts';
import { chart } from './chart.ts';

export const agents = chart.createStateConfig({
  initial: 'trusted',
  states: {
    trusted: { meta: words.trusted, always: { guard: 'hasDistrusted', target: 'distrusted' } },
    distrusted: {
      meta: words.distrusted,
      description: 'Launches failed on some of them, which are passed over while others have room; what was wrong may be put right.',
      always: { guard: not('hasDistrusted'), target: 'trusted' },
      after: { [limits.distrustMs]: { target: 'trusted', actions: 'trustAgents' } },
    },
  },
});
