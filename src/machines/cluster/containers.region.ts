/** Follows the containers' reports and health, and decides which of them are evicted. */
import { stable } from '../shared/labels.ts';
import { withEvent } from '../shared/params.ts';
import { chart } from './chart.ts';

export const containers = chart.createStateConfig({
  initial: 'monitoring',
  states: { monitoring: { meta: stable() } },
  on: {
    'container.changed': { actions: withEvent('noteReport') },
    'members.healthy': { actions: withEvent('noteHealthy') },
    'load.changed': { actions: withEvent('shareLoad') },
    'container.slow': { actions: withEvent('noteSlow') },
    'container.died': { actions: [withEvent('notifyJupyterDied'), withEvent('triggerElection')] },
    // Evict only if the other members form a quorum. If they are unresponsive too, the daemon itself may be partitioned.
    'container.silent': [
      { guard: withEvent('mayBeSlow') },
      { guard: withEvent('hasQuorumWithout'), actions: withEvent('requestEviction') },
    ],
    'member.unresponsive': { actions: withEvent('evictUnresponsive') },
    'leader.silent': { actions: withEvent('evictUnresponsiveLeader') },
    // The expiry of the serving lease fences a slow container's Jupyter, so the failover needs no eviction.
    'service.condemn': [{ guard: withEvent('mayBeSlow') }, { actions: withEvent('requestEviction') }],
    'member.replace': { actions: withEvent('requestEviction') },
  },
});
