/** Avoids agents on which launches fail, for a limited time. */
import { not } from 'xstate';
import { stable } from '../shared/labels.ts';
import { chart } from './chart.ts';

export const agents = chart.createStateConfig({
  initial: 'allUsable',
  states: {
    allUsable: { meta: stable({ name: 'all agents usable' }), always: { guard: 'hasAvoidedAgents', target: 'avoidingFailedAgents' } },
    avoidingFailedAgents: {
      meta: stable({ tone: 'busy' }),
      description: 'Agents on which launches failed are avoided for a limited time, while others have capacity.',
      always: { guard: not('hasAvoidedAgents'), target: 'allUsable' },
      after: { avoidAgentMs: { target: 'allUsable', actions: 'readmitAgents' } },
    },
  },
});
