/** When Regent may force a new etcd cluster without an operator, after Mesos has reported the majority of the members dead. */

/** `auto`: only if no user write can be lost. `ask`: never. `accept-loss`: always. */
export const quorumLossPolicies = ['auto', 'ask', 'accept-loss'] as const;
export type OnQuorumLoss = (typeof quorumLossPolicies)[number];

/** Whether users have ever written to etcd, by the record in the share. */
export type EtcdUsage = 'unused' | 'used' | 'unknown';

/**
 * Why the recovery needs an operator; `null` if it does not. The survivor's own log proves nothing, even if it was the leader: the dead
 * majority may have elected another one and committed more.
 */
export function whyConfirmationIsNeeded(policy: OnQuorumLoss, usage: EtcdUsage): string | null {
  if (policy === 'accept-loss') return null;
  if (policy === 'ask') return 'on-quorum-loss is set to ask';
  if (usage === 'unknown') return 'Regent cannot read whether users have written to etcd';
  return usage === 'used' ? 'the surviving members may lack acknowledged writes of users' : null;
}
